package certificates

import (
	"bufio"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"
)

// tlsHandshakeByte is the first byte of every TLS handshake. No HTTP request starts with it.
const tlsHandshakeByte = 22

// firstByteTimeout is how long a client may take to send its first byte.
const firstByteTimeout = 10 * time.Second

// maxReady is how many connections wait for Accept before further ones stay in the kernel's queue, where they take none
// of the broker's memory.
const maxReady = 64

// Listen returns a listener for an http.Server that accepts both TLS and plaintext connections, and
// distinguishes them by their first byte. Requests that came over TLS have their TLS field set.
// Closing the listener closes l.
func (s *Store) Listen(l net.Listener) net.Listener {
	both := &listener{Listener: l, config: s.TLS(), results: make(chan acceptResult), closed: make(chan struct{})}
	both.ready = make(chan struct{}, maxReady)
	go both.accept()
	return both
}

// listener returns connections from Accept once they have sent their first byte.
type listener struct {
	net.Listener
	config  *tls.Config
	results chan acceptResult
	ready   chan struct{} // has a token for each connection that waits for Accept
	closed  chan struct{}
	once    sync.Once
}

// acceptResult is the result of one Accept.
type acceptResult struct {
	conn net.Conn
	err  error
}

func (l *listener) accept() {
	for {
		l.ready <- struct{}{}
		<-l.ready
		conn, err := l.Listener.Accept()
		if err != nil {
			l.deliver(acceptResult{err: err})
			if errors.Is(err, net.ErrClosed) {
				return
			}
			continue
		}
		go l.detectTLS(conn)
	}
}

// detectTLS waits for a client's first byte, wraps the connection in TLS if needed, and delivers
// it.
func (l *listener) detectTLS(conn net.Conn) {
	from := bufio.NewReaderSize(conn, 16) // bufio's minimum size
	_ = conn.SetReadDeadline(time.Now().Add(firstByteTimeout))
	first, err := from.Peek(1)
	_ = conn.SetReadDeadline(time.Time{})
	if err != nil {
		conn.Close()
		return
	}
	peeked := net.Conn(&peekedConn{Conn: conn, from: from})
	if first[0] == tlsHandshakeByte {
		peeked = tls.Server(peeked, l.config)
	}
	l.ready <- struct{}{}
	l.deliver(acceptResult{conn: peeked})
	<-l.ready
}

// deliver passes a result to Accept, or closes its connection if the listener is closed.
func (l *listener) deliver(t acceptResult) {
	select {
	case l.results <- t:
	case <-l.closed:
		if t.conn != nil {
			t.conn.Close()
		}
	}
}

// Accept returns the next connection.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case t := <-l.results:
		return t.conn, t.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close unblocks Accept. Connections that have sent nothing yet are closed when they do, or time
// out.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// peekedConn is a connection whose first bytes were read into a buffer.
type peekedConn struct {
	net.Conn
	from *bufio.Reader
}

// Read returns the buffered bytes first.
func (c *peekedConn) Read(b []byte) (int, error) {
	if c.from.Buffered() > 0 {
		return c.from.Read(b)
	}
	return c.Conn.Read(b)
}
