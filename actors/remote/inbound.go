package remote

import (
	"context"
	"errors"
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// receiveMethod is the only gRPC method that links serve.
const receiveMethod = "/remote.Remoting/Receive"

// helloKey is the metadata key of a hello. gRPC requires the suffix -bin for binary values.
const helloKey = "troupe-link-bin"

// targetKey is the metadata key for the node that a dialer means to reach. That node's address may
// belong to another broker by now. Without this check, the misdirected stream would replace the
// dialer's real stream to that other broker.
const targetKey = "troupe-link-meant"

// inbound is a stream on which a peer sends frames. It sits between gRPC and the library, which
// sees only what RecvMsg returns.
type inbound struct {
	grpc.ServerStream
	link  *Link
	conn  *secureConn
	peer  Identity
	name  *actor.PID // the sender of its frames; unique to this stream
	guard guard
	bulk  bool // see SendBulk

	// The last message, and how many of its frames the receiver has taken. The receiver takes all of
	// them on this stream's goroutine, before RecvMsg is called again.
	last  incomingMessage
	taken int
}

// rejectCall rejects every unary call.
func (l *Link) rejectCall(ctx context.Context, _ any, info *grpc.UnaryServerInfo, _ grpc.UnaryHandler) (any, error) {
	return nil, l.reject(ctx, fmt.Errorf("call %s: %w", info.FullMethod, errNotPermitted))
}

// serveStream serves a peer's stream, from its hello to its end.
func (l *Link) serveStream(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	if info.FullMethod != receiveMethod {
		return l.reject(s.Context(), fmt.Errorf("call %s: %w", info.FullMethod, errNotPermitted))
	}
	in, err := l.acceptStream(s)
	if err != nil {
		return l.reject(s.Context(), err)
	}
	l.renew(in.peer)
	l.notifyReceiver(arrived{in})
	defer l.notifyReceiver(departed{in})
	defer func() {
		// The guard should prevent any panic in the library. If one happens, only this stream ends.
		if r := recover(); r != nil {
			err = l.reject(s.Context(), fmt.Errorf("%v: %w", r, errNotPermitted))
		}
	}()
	return handler(srv, in)
}

// reject logs why a peer is rejected, and returns the status to send to it.
func (l *Link) reject(ctx context.Context, err error) error {
	from := "unknown"
	if p, ok := grpcpeer.FromContext(ctx); ok {
		from = hostOf(p.Addr)
	}
	l.peerLog.warn("peer rejected", from, err)
	if errors.Is(err, errTwin) {
		return status.Error(twinCode, err.Error())
	}
	return status.Error(codes.PermissionDenied, err.Error())
}

// twinCode is the status code for errTwin. It is distinct because the peer can act on it.
const twinCode = codes.AlreadyExists

// acceptStream performs the handshake with a peer that has dialed.
func (l *Link) acceptStream(s grpc.ServerStream) (*inbound, error) {
	md, _ := metadata.FromIncomingContext(s.Context())
	p, known := grpcpeer.FromContext(s.Context())
	if !known {
		return nil, errHandshake
	}
	conn, known := p.AuthInfo.(*secureConn)
	if !known {
		return nil, errHandshake
	}
	i, err := l.authenticate(md, conn)
	if err != nil {
		l.reportRefusal(i.Node, err)
		return nil, err
	}
	if err := s.SendHeader(metadata.Pairs(helloKey, string(appendHello(nil, l.options.Identity)))); err != nil {
		return nil, fmt.Errorf("%w: %w", errBroken, err)
	}
	if target := md.Get(targetKey); len(target) > 0 && target[0] != l.options.Identity.Node.String() {
		return nil, fmt.Errorf("broker %v meant to connect to broker %q, but reached this broker instead: %w",
			i.Node, target[0], errWrongBroker) // the hello reports this to the peer
	}
	name := l.system.NewLocalPID(fmt.Sprintf("%v/%d", i.Node, l.numbers.Add(1)))
	return &inbound{
		ServerStream: s, link: l, conn: conn, peer: i, name: name, guard: guard{receiver: l.receiver, peer: name},
		bulk: len(md.Get(bulkKey)) > 0,
	}, nil
}

// authenticate decodes a peer's hello, on either side of a link, and checks it against the peer's
// certificate and what is known about the node. With errTwin, it returns the identity too.
func (l *Link) authenticate(md metadata.MD, c *secureConn) (Identity, error) {
	values := md.Get(helloKey)
	if len(values) != 1 {
		return Identity{}, fmt.Errorf("the peer sent no handshake message: %w", errHandshake)
	}
	i, err := parseHello([]byte(values[0]))
	if err != nil {
		return Identity{}, err
	}
	if err := c.checkIdentity(i); err != nil {
		return Identity{}, err
	}
	if err := l.options.CheckVersion(i.Node); err != nil {
		return Identity{}, fmt.Errorf("%w: %w", errVersion, err)
	}
	if err := l.options.CheckStart(i.Node, i.Incarnation, i.Nonce); err != nil {
		return i, fmt.Errorf("%w: %w", err, errTwin)
	}
	if err := l.options.Admit(i); err != nil {
		return Identity{}, fmt.Errorf("%w: %w", errContested, err)
	}
	return i, l.known.admit(i)
}

// RecvMsg implements grpc.ServerStream. It returns the next message, if the guard accepts it.
func (in *inbound) RecvMsg(m any) error {
	message, ok := m.(*remote.RemoteMessage)
	if !ok {
		return in.link.reject(in.Context(), fmt.Errorf("a %T: %w", m, errNotPermitted))
	}
	clear(in.last.frames)
	in.last.message, in.last.frames, in.taken = message, in.last.frames[:0], 0
	if err := in.ServerStream.RecvMsg(&in.last); err != nil {
		if status.Code(err) == codes.ResourceExhausted {
			return in.link.reject(in.Context(), fmt.Errorf("%w: %w", errNotPermitted, err))
		}
		return err
	}
	if err := in.guard.pass(message); err != nil {
		return in.link.reject(in.Context(), err)
	}
	return nil
}

// frame returns the frame of the next envelope, for which the library has decoded value.
func (in *inbound) frame(value []byte) []byte {
	if len(in.last.frames) == 0 {
		return value
	}
	in.taken++
	return in.last.frames[in.taken-1]
}

// abort ends the stream by closing its connection, which carries no other. It does so
// asynchronously, because closing may block on the network.
func (in *inbound) abort() { go in.conn.conn.Close() }
