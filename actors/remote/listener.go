package remote

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// maxConnections limits inbound connections, whether authenticated or not. A broker has two.
	maxConnections = 1024
	// maxHandshakes limits one host's unauthenticated connections, so that an outsider cannot take
	// them all.
	maxHandshakes = 64
)

// accept serves the port until it is closed.
func (l *Link) accept() {
	for {
		conn, err := l.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // such as a lack of file descriptors
			l.peerLog.warn("cannot accept a peer connection", "unknown", err)
			l.pause(minBackoff)
			continue
		}
		s, host := &socket{Conn: conn}, hostOf(conn.RemoteAddr().String())
		if err := l.inbound.enter(s, host); err != nil {
			l.peerLog.warn("peer connection limit reached", host, err)
			conn.Close()
			continue
		}
		l.running.Go(func() {
			defer l.inbound.leave(s)
			l.serve(s, host)
		})
	}
}

// pause waits, and returns false if the link is closed meanwhile.
func (l *Link) pause(d time.Duration) bool {
	select {
	case <-l.closing.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// inboundSet counts the accepted connections.
type inboundSet struct {
	mu         sync.Mutex
	open       map[*socket]*secureConn // nil until TLS has verified the peer
	handshakes map[string]int          // in progress, per host; no zeros
}

// enter counts a connection whose handshake begins.
func (t *inboundSet) enter(s *socket, host string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case len(t.open) >= maxConnections:
		return fmt.Errorf("%d peer connections are already open: %w", maxConnections, errLimit)
	case t.handshakes[host] >= maxHandshakes:
		return fmt.Errorf("%d connections from this host have not completed the handshake: %w",
			maxHandshakes, errLimit)
	}
	t.open[s] = nil
	t.handshakes[host]++
	return nil
}

// verified records a connection's certificate, for closeUntrusted.
func (t *inboundSet) verified(c *secureConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open[c.socket] = c
}

// endHandshake records that a handshake has succeeded or failed.
func (t *inboundSet) endHandshake(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handshakes[host]--
	if t.handshakes[host] == 0 {
		delete(t.handshakes, host)
	}
}

func (t *inboundSet) leave(s *socket) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, s)
}

// closeUntrusted closes the connections whose CA is no longer trusted.
func (t *inboundSet) closeUntrusted(keys *keyring) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s, c := range t.open {
		if c != nil && keys.reverify(c, x509.ExtKeyUsageClientAuth, "") != nil {
			s.Close()
		}
	}
}

// hostOf returns an address without its port, which changes with each connection.
func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// isLoopback reports whether HOST:PORT is reachable only from this machine. Any name but localhost
// is assumed to be reachable from others.
func isLoopback(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
