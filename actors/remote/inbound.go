package remote

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// inbound is a connection on which an authenticated peer sends frames.
type inbound struct {
	conn *secureConn
	peer Identity
	bulk bool // see SendBulk
	// abort ends the connection. It does not block.
	abort func()

	// The receiver's gate guards the fields below.
	current bool        // its frames are delivered
	turn    *sync.Mutex // shared by all connections of the node
}

// serve serves an accepted connection, from its handshake to its end.
func (l *Link) serve(s *socket, host string) {
	ctx, abort := context.WithCancel(l.closing)
	defer abort()
	context.AfterFunc(ctx, func() { s.Close() })
	in := l.greet(s, host)
	l.inbound.endHandshake(host)
	if in == nil || s.established(l.options.timeouts) != nil {
		return
	}
	s.bufferReads()
	in.abort = abort
	l.running.Go(func() { l.sendKeepalives(ctx, in.conn) })
	l.renew(in.peer)
	l.receiver.post(func() { l.receiver.arrive(in) })
	defer l.receiver.post(func() { l.receiver.depart(in) })
	frames := &frameReader{from: in.conn, allocate: l.options.Allocate}
	for {
		switch frame, err := frames.next(); {
		case err == nil:
			l.receiver.deliver(in, frame)
		case errors.Is(err, errKeepalive):
		case errors.Is(err, errNotPermitted):
			l.peerLog.warn("peer rejected", host, err)
			return
		default: // the dialer logs it
			return
		}
	}
}

// sendKeepalives runs until the connection ends.
func (l *Link) sendKeepalives(ctx context.Context, w io.Writer) {
	ticker := time.NewTicker(l.options.timeouts.keepalive)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			_, _ = io.WriteString(w, keepalive) // the reader meets the same error
		}
	}
}

// greet performs the handshake with a peer that has dialed. It logs a failure, and then returns nil.
func (l *Link) greet(s *socket, host string) *inbound {
	conn, h, err := l.awaitHello(s)
	if err != nil {
		// A connection that breaks is a probe of the port, or a dialer that has given up.
		if err = classifyConnError(err); !errors.Is(err, errBroken) {
			l.peerLog.warn("peer handshake failed", host, err)
			reject(conn, err)
		}
		return nil
	}
	if err := l.authenticate(h.from, conn); err != nil {
		l.reportRefusal(h.from.Node, err)
		l.peerLog.warn("peer rejected", host, err)
		reject(conn, err)
		return nil
	}
	self := l.options.Identity
	_, err = conn.Write(hello{kind: helloAccepted, from: self, to: h.from.Node}.encode())
	if h.to != self.Node { // the response tells the dialer
		err = fmt.Errorf("broker %v meant to connect to broker %v, but reached this broker instead: %w",
			h.from.Node, h.to, errWrongBroker)
		l.peerLog.warn("peer rejected", host, err)
	}
	if err != nil {
		return nil
	}
	return &inbound{conn: conn, peer: h.from, bulk: h.kind == helloBulk}
}

// awaitHello reads a dialer's hello. It returns the connection once TLS has succeeded, even with an error.
func (l *Link) awaitHello(s *socket) (*secureConn, hello, error) {
	if err := s.SetDeadline(time.Now().Add(l.options.timeouts.handshake)); err != nil {
		return nil, hello{}, err
	}
	conn, err := l.keys.secureAccepted(s)
	if err != nil {
		return nil, hello{}, err
	}
	l.inbound.verified(conn)
	if err := l.keys.reverify(conn, x509.ExtKeyUsageClientAuth, ""); err != nil { // closeUntrusted may have missed it
		return nil, hello{}, err
	}
	h, err := readHello(conn)
	if err == nil && h.kind != helloMain && h.kind != helloBulk {
		err = fmt.Errorf("the peer's handshake begins with a response: %w", errHandshake)
	}
	return conn, h, err
}

// reject tells a dialer why its connection ends, unless that has failed in TLS.
func reject(conn *secureConn, why error) {
	h := hello{kind: helloRejected, reason: why.Error()}
	if errors.Is(why, errTwin) {
		h.kind = helloDisowned
	}
	if conn != nil {
		_, _ = conn.Write(h.encode()) // it ends either way
	}
}
