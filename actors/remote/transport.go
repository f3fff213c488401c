package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	// maxConnections limits inbound connections, whether authenticated or not. A broker has two.
	maxConnections = 1024
	// maxHandshakes limits one host's unauthenticated connections, so that an outsider cannot take
	// them all.
	maxHandshakes = 64
)

// preface is what every connection of gRPC begins with (RFC 9113, 3.4).
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// secureConn is a connection whose handshake succeeded, with what is known about its peer.
type secureConn struct {
	credentials.CommonAuthInfo
	conn  net.Conn
	chain []*x509.Certificate // verified; empty on plain links
	began time.Time           // when chain was verified
}

// AuthType implements credentials.AuthInfo.
func (c *secureConn) AuthType() string { return "troupe" }

// checkIdentity returns errImpostor if the certificate names a different broker than the peer
// claims to be.
func (c *secureConn) checkIdentity(i Identity) error {
	if len(c.chain) == 0 {
		return nil
	}
	cluster, node, named := namedBy(c.chain[0])
	if named && (cluster != i.Cluster || node != i.Node) {
		return fmt.Errorf("the peer claims to be broker %v of cluster %v, but its certificate is for broker %v of "+
			"cluster %v: %w", i.Node, i.Cluster, node, cluster, errImpostor)
	}
	return nil
}

// transport performs the handshakes of encrypted or plain connections, and counts the inbound ones.
// It implements credentials.TransportCredentials.
type transport struct {
	keys    *keyring
	peerLog *peerLog
	// host returns the host that a key's dialedLink dials. failed reports why its connection could
	// not be established, because gRPC keeps only the text of an error.
	host   func(key string) string
	failed func(key string, err error)

	// accepting is closed when the first connection has been accepted.
	accepting  chan struct{}
	acceptOnce sync.Once

	mu         sync.Mutex
	count      int
	handshakes map[string]int           // in progress, per host; no zeros
	open       map[*secureConn]struct{} // inbound, after their handshake
}

// Info implements credentials.TransportCredentials.
func (t *transport) Info() credentials.ProtocolInfo { return t.inner("").Info() }

// Clone implements credentials.TransportCredentials: all connections of a link are counted together.
func (t *transport) Clone() credentials.TransportCredentials { return t }

// OverrideServerName implements credentials.TransportCredentials.
func (t *transport) OverrideServerName(string) error {
	return errors.New("remote: cannot override the server name: peers are verified by broker id")
}

func (t *transport) inner(host string) credentials.TransportCredentials {
	if !t.keys.secured() {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(t.keys.clientTLS(host))
}

// ClientHandshake implements credentials.TransportCredentials. key names a dialedLink.
func (t *transport) ClientHandshake(ctx context.Context, key string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := t.inner(t.host(key)).ClientHandshake(ctx, key, raw)
	if err != nil {
		err = classifyTLSError(err)
		t.failed(key, err)
		return nil, nil, err
	}
	return conn, t.newSecureConn(conn, info), nil
}

// ServerHandshake implements credentials.TransportCredentials. gRPC gives it connectTimeout.
func (t *transport) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t.acceptOnce.Do(func() { close(t.accepting) })
	peer := hostOf(raw.RemoteAddr())
	if err := t.enter(peer); err != nil {
		t.peerLog.warn("peer connection limit reached", peer, err)
		return nil, nil, err
	}
	conn, info, err := t.handshake(raw)
	t.endHandshake(peer)
	if err != nil {
		t.leave(nil)
		if !errors.Is(err, io.EOF) { // EOF is only a port probe
			t.peerLog.warn("peer handshake failed", peer, err)
		}
		return nil, nil, err
	}
	c := t.newSecureConn(conn, info)
	c.conn = &counted{Conn: conn, onClose: sync.OnceFunc(func() { t.leave(c) })}
	t.mu.Lock()
	t.open[c] = struct{}{}
	t.mu.Unlock()
	return c.conn, c, nil
}

func (t *transport) handshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if t.keys.secured() {
		conn, info, err := credentials.NewTLS(t.keys.serverTLS()).ServerHandshake(raw)
		return conn, info, classifyTLSError(err)
	}
	head := make([]byte, len(preface))
	if _, err := io.ReadFull(raw, head); err != nil {
		return nil, nil, err
	}
	if string(head) != preface {
		return nil, nil, fmt.Errorf("either the remote process is not a broker, or it uses TLS while this broker "+
			"does not: %w",
			errHandshake)
	}
	return insecure.NewCredentials().ServerHandshake(&replayed{Conn: raw, head: head})
}

// classifyTLSError determines why a TLS handshake failed.
func classifyTLSError(err error) error {
	var record tls.RecordHeaderError
	var alert *net.OpError // how package tls wraps an alert from the other side
	switch {
	case err == nil, errors.Is(err, errUntrusted), errors.Is(err, io.EOF):
		return markDates(err)
	case errors.As(err, &record):
		return fmt.Errorf("%w: %w", errPlain, err)
	case errors.As(err, &alert) && alert.Op == "remote error":
		return fmt.Errorf("%w: %w", errOwnCertificate, err)
	}
	return fmt.Errorf("%w: %w", errHandshake, err)
}

// closeUntrusted closes the inbound connections whose CA is no longer trusted.
func (t *transport) closeUntrusted() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		if t.keys.reverify(c, x509.ExtKeyUsageClientAuth, "") != nil {
			// Close asynchronously: it takes the lock, and may block while it sends the TLS close
			// alert.
			go c.conn.Close()
		}
	}
}

// enter counts a connection whose handshake begins.
func (t *transport) enter(host string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.count >= maxConnections:
		return fmt.Errorf("%d peer connections are already open: %w", maxConnections, errLimit)
	case t.handshakes[host] >= maxHandshakes:
		return fmt.Errorf("%d connections from this host have not completed the handshake: %w",
			maxHandshakes, errLimit)
	}
	t.count++
	t.handshakes[host]++
	return nil
}

// endHandshake records that a handshake has succeeded or failed.
func (t *transport) endHandshake(host string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handshakes[host]--
	if t.handshakes[host] == 0 {
		delete(t.handshakes, host)
	}
}

func (t *transport) leave(c *secureConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.count--
	delete(t.open, c)
}

func (t *transport) newSecureConn(conn net.Conn, info credentials.AuthInfo) *secureConn {
	c := &secureConn{conn: conn, began: t.keys.now()}
	if secured, ok := info.(credentials.TLSInfo); ok {
		c.CommonAuthInfo = secured.CommonAuthInfo
		c.chain = secured.State.PeerCertificates
	}
	return c
}

// counted is a connection that reports when it is closed.
type counted struct {
	net.Conn
	onClose func()
}

// Close closes the connection.
func (c *counted) Close() error {
	c.onClose()
	return c.Conn.Close()
}

// replayed is a connection whose first bytes were already read.
type replayed struct {
	net.Conn
	head []byte
}

// Read returns the bytes that were already read, and then the rest.
func (r *replayed) Read(b []byte) (int, error) {
	if len(r.head) == 0 {
		return r.Conn.Read(b)
	}
	n := copy(b, r.head)
	r.head = r.head[n:]
	return n, nil
}

// hostOf returns an address without its port, which changes with each connection.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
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
