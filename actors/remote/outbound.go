package remote

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// dial connects to the address of a dialedLink.
func (l *Link) dial(ctx context.Context, key string) (net.Conn, error) {
	d, found := l.dialedLink(key)
	if !found {
		return nil, errReplaced
	}
	if !l.keys.secured() && !isLoopback(d.address) {
		err := fmt.Errorf("%s is not a loopback address, and this broker has no cluster secret: %w",
			d.address, errPlain)
		l.connectionFailed(key, err)
		return nil, err
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", d.address)
	l.noteRefusal(d.to.node, err)
	return conn, err
}

// connectionFailed records why a dialedLink's connection could not be established.
func (l *Link) connectionFailed(key string, err error) {
	if d, found := l.dialedLink(key); found {
		d.to.mu.Lock()
		d.connectErr = err
		d.to.mu.Unlock()
	}
}

func (l *Link) dialedLink(key string) (*dialedLink, bool) {
	o, found := l.dialed.Load(key)
	if !found {
		return nil, false
	}
	return o.(*dialedLink), true
}

// hostDialed returns the host of a dialedLink's address.
func (l *Link) hostDialed(key string) string {
	if d, found := l.dialedLink(key); found {
		if host, _, err := net.SplitHostPort(d.address); err == nil {
			return host
		}
	}
	return ""
}

// openStream performs the handshake with a dialedLink's peer. It is a gRPC interceptor for the
// library's stream.
func (l *Link) openStream(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	d, found := l.dialedLink(conn.Target())
	if !found {
		conn.Close()
		return nil, errReplaced
	}
	ctx, cancel := context.WithCancelCause(ctx)
	if err := d.claim(cancel); err != nil {
		conn.Close()
		return nil, err
	}
	context.AfterFunc(ctx, d.wakeWriter) // only the link's end cancels it
	s := &outbound{dialed: d, conn: conn}
	s.handshakeTimer = time.AfterFunc(connectTimeout, func() { s.end(errTimeout) })
	ctx = metadata.AppendToOutgoingContext(ctx, helloKey, string(appendHello(nil, l.options.Identity)), targetKey, d.to.node.String())
	if d.to.isBulk() {
		ctx = metadata.AppendToOutgoingContext(ctx, bulkKey, "1")
	}
	stream, err := open(ctx, desc, conn, method, options...)
	if err == nil {
		s.ClientStream = stream
		err = l.readHello(d, stream)
	}
	if err != nil {
		why := classifyStreamError(err)
		if errors.Is(why, errDisowned) {
			l.options.Disowned(fmt.Errorf("broker %v: %w", d.to.node, why))
		}
		s.end(why)
		return nil, err
	}
	return s, nil
}

// readHello reads the hello of the responding peer, which must be the intended node.
func (l *Link) readHello(d *dialedLink, s grpc.ClientStream) error {
	md, err := s.Header()
	if err != nil {
		return err
	}
	if len(md.Get(helloKey)) == 0 { // rejected: the stream's final status has the reason
		if err := s.RecvMsg(new(remote.RemoteMessage)); err != nil {
			return err
		}
	}
	p, _ := grpcpeer.FromContext(s.Context())
	conn, known := p.AuthInfo.(*secureConn)
	if !known {
		return errHandshake
	}
	i, err := l.authenticate(md, conn)
	if err != nil {
		return err
	}
	if i.Node != d.to.node {
		return fmt.Errorf("reached broker %v instead of broker %v: %w", i.Node, d.to.node, errWrongBroker)
	}
	d.to.mu.Lock()
	d.identity, d.conn = i, conn
	d.to.mu.Unlock()
	return nil
}

// classifyStreamError wraps a gRPC error in one of the errors that nextSteps knows.
func classifyStreamError(err error) error {
	for _, s := range nextSteps {
		if errors.Is(err, s.err) {
			return err
		}
	}
	switch {
	case strings.Contains(err.Error(), "remote error: tls: "): // TLS 1.3 reports this after the dialer's handshake has succeeded
		return fmt.Errorf("%w: %w", errOwnCertificate, err)
	case status.Code(err) == twinCode:
		return fmt.Errorf("%w: %s", errDisowned, status.Convert(err).Message())
	case status.Code(err) == codes.PermissionDenied:
		return fmt.Errorf("%w: %s", errRejected, status.Convert(err).Message())
	}
	return fmt.Errorf("%w: %w", errBroken, err)
}

// outbound is a stream on which this broker sends frames.
type outbound struct {
	grpc.ClientStream
	dialed         *dialedLink
	conn           *grpc.ClientConn
	handshakeTimer *time.Timer // ends a stream whose peer does not respond
	responded      bool        // RecvMsg has one caller
}

// SendMsg implements grpc.ClientStream. The library sends its connect request, and then one batch
// with the placeholder. That batch starts the writer, and gives it the type and target of all frames.
func (s *outbound) SendMsg(m any) error {
	if _, open := s.dialed.oldest(nil, 0); !open {
		return status.Error(codes.Unavailable, errReplaced.Error())
	}
	message, _ := m.(*remote.RemoteMessage)
	batch := message.GetMessageBatch()
	if batch == nil {
		return s.ClientStream.SendMsg(m)
	}
	header, err := proto.Marshal(&remote.MessageBatch{TypeNames: batch.TypeNames, Targets: batch.Targets})
	if err == nil {
		go s.write(&outgoingBatch{header: header})
	}
	return err
}

// write sends the link's frames until it ends. The library's writer would start a goroutine, grow
// its stack and serialize an envelope for almost every frame. RecvMsg learns the reason for an error.
func (s *outbound) write(batch *outgoingBatch) {
	for open := true; open; clear(batch.frames) {
		batch.frames, open = s.dialed.oldest(batch.frames[:0], mergedFrames)
		switch {
		case !open:
		case len(batch.frames) == 0:
			<-s.dialed.wake
		case s.ClientStream.SendMsg(batch) != nil:
			return
		default:
			s.dialed.sent(len(batch.frames))
		}
	}
}

// RecvMsg implements grpc.ClientStream. A peer responds once, and any later message ends the
// stream.
func (s *outbound) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	switch {
	case err != nil:
		s.end(classifyStreamError(err))
		return status.Error(codes.Unavailable, err.Error()) // the library would take an EOF for a clean end
	case s.responded:
		return s.protocolError("the peer sent data after its connect response")
	}
	if message, ok := m.(*remote.RemoteMessage); !ok || message.GetConnectResponse() == nil {
		return s.protocolError("the peer sent an invalid connect response")
	}
	s.responded = true
	if s.handshakeTimer.Stop() {
		s.dialed.up()
	}
	return nil
}

// protocolError ends the stream of a peer that sent something that no broker sends.
func (s *outbound) protocolError(what string) error {
	s.end(fmt.Errorf("%s: %w", what, errNotPermitted))
	return status.Error(codes.Unavailable, errNotPermitted.Error())
}

// CloseSend implements grpc.ClientStream: the library has given the stream up.
func (s *outbound) CloseSend() error {
	s.end(errBroken)
	return nil
}

// end ends the dialedLink and closes the connection, which gRPC would otherwise keep reopening.
func (s *outbound) end(err error) {
	s.handshakeTimer.Stop()
	s.dialed.end(err)
	s.conn.Close()
}

// closeUntrusted ends the links whose peer is no longer trusted.
func (l *Link) closeUntrusted() {
	l.transport.closeUntrusted()
	l.dialed.Range(func(_, each any) bool {
		d := each.(*dialedLink)
		d.to.mu.Lock()
		c := d.conn
		d.to.mu.Unlock()
		if c != nil && l.keys.reverify(c, x509.ExtKeyUsageServerAuth, l.hostDialed(d.key)) != nil {
			d.end(errWithdrawn)
		}
		return true
	})
}
