package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// run connects the link, and serves it until it ends.
func (d *dialedLink) run(ctx context.Context) {
	p, l := d.to, d.to.link
	conn, err := d.connect(ctx)
	if err != nil {
		err = classifyConnError(err)
		if errors.Is(err, errDisowned) {
			l.options.Disowned(fmt.Errorf("broker %v: %w", p.node, err))
		}
		d.end(err)
		return
	}
	d.up()
	l.running.Go(func() {
		if err := d.write(conn); err != nil {
			d.end(fmt.Errorf("%w: %w", errBroken, err))
		}
	})
	d.end(d.answerKeepalives(conn))
	if errors.Is(context.Cause(ctx), errBroken) && !p.isBulk() {
		l.probe(p.node, d.address)
	}
}

// connect dials and performs the handshake. The connection is closed when ctx is done.
func (d *dialedLink) connect(ctx context.Context) (*secureConn, error) {
	p, l := d.to, d.to.link
	if !l.keys.secured() && !isLoopback(d.address) {
		return nil, fmt.Errorf("%s is not a loopback address, and this broker has no cluster secret: %w", d.address, errPlain)
	}
	deadline := time.Now().Add(l.options.timeouts.handshake)
	raw, err := (&net.Dialer{Deadline: deadline}).DialContext(ctx, "tcp", d.address)
	if err != nil {
		l.noteRefusal(p.node, err)
		return nil, err
	}
	s := &socket{Conn: raw}
	context.AfterFunc(ctx, func() { s.Close() })
	if err := l.options.CheckVersion(p.node); err != nil {
		return nil, fmt.Errorf("%w: %w", errVersion, err)
	}
	if err := s.SetDeadline(deadline); err != nil {
		return nil, err
	}
	conn, err := l.keys.secure(s, tls.Client, l.keys.clientTLS(hostOf(d.address)))
	if err != nil {
		return nil, err
	}
	identity, err := d.exchangeHellos(conn)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	d.identity, d.conn = identity, conn
	p.mu.Unlock()
	if d.untrusted() { // closeUntrusted may have missed it
		return nil, errWithdrawn
	}
	s.bufferWrites()
	return conn, s.established(l.options.timeouts)
}

// exchangeHellos returns the identity of the responding peer, which must be the intended node.
func (d *dialedLink) exchangeHellos(conn *secureConn) (Identity, error) {
	p, l := d.to, d.to.link
	own := hello{kind: helloMain, from: l.options.Identity, to: p.node}
	if p.isBulk() {
		own.kind = helloBulk
	}
	_, _ = conn.Write(own.encode()) // if it fails, the read has the better reason: the peer's alert
	h, err := readHello(conn)
	switch {
	case err != nil:
		return Identity{}, err
	case h.kind == helloDisowned:
		return Identity{}, fmt.Errorf("%w: %s", errDisowned, h.reason)
	case h.kind == helloRejected:
		return Identity{}, fmt.Errorf("%w: %s", errRejected, h.reason)
	case h.kind != helloAccepted:
		return Identity{}, fmt.Errorf("the peer's handshake is not a response: %w", errHandshake)
	}
	if err := l.authenticate(h.from, conn); err != nil {
		return Identity{}, err
	}
	if h.from.Node != p.node {
		return Identity{}, fmt.Errorf("reached broker %v instead of broker %v: %w", h.from.Node, p.node, errWrongBroker)
	}
	return h.from, nil
}

// answerKeepalives reads the connection until it fails, and returns why.
func (d *dialedLink) answerKeepalives(conn *secureConn) error {
	frames := &frameReader{from: conn, allocate: allocate}
	for {
		switch _, err := frames.next(); {
		case errors.Is(err, errKeepalive):
			d.oweKeepalive()
		case err == nil:
			return fmt.Errorf("the peer sent a frame on a connection that it did not dial: %w", errNotPermitted)
		case errors.Is(err, errNotPermitted):
			return err
		default:
			return fmt.Errorf("%w: %w", errBroken, err)
		}
	}
}

// untrusted reports whether the CA of the peer's certificate has been removed.
func (d *dialedLink) untrusted() bool {
	d.to.mu.Lock()
	c := d.conn
	d.to.mu.Unlock()
	return c != nil && d.to.link.keys.reverify(c, x509.ExtKeyUsageServerAuth, hostOf(d.address)) != nil
}
