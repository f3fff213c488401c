package remote

import (
	"net"
	"sync"
	"sync/atomic"
)

// tlsRecordBytes is the most plaintext that one TLS record holds.
const tlsRecordBytes = 16 << 10

// corkedTLS is a TLS connection that makes one system call for each Write. Package tls makes one for
// each record. Write must not be called concurrently.
type corkedTLS struct {
	net.Conn
	socket *corkedSocket // that Conn writes to
}

// Write implements net.Conn.
func (c corkedTLS) Write(b []byte) (int, error) {
	if len(b) <= tlsRecordBytes {
		return c.Conn.Write(b)
	}
	c.socket.cork()
	n, err := c.Conn.Write(b)
	if err := c.socket.uncork(); err != nil {
		return 0, err
	}
	return n, err
}

// Close implements net.Conn. Like package tls, it interrupts a Write instead of waiting to send an alert.
func (c corkedTLS) Close() error {
	if c.socket.corked.Load() {
		return c.socket.Close()
	}
	return c.Conn.Close()
}

var corkBuffers = sync.Pool{New: func() any { return new([]byte) }}

// corkedSocket collects what is written between cork and uncork.
type corkedSocket struct {
	net.Conn
	corked atomic.Bool // until uncork has returned

	mu     sync.Mutex // package tls also writes alerts and key updates while it reads
	buffer *[]byte    // nil unless corked
}

// Write implements net.Conn.
func (s *corkedSocket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffer == nil {
		return s.Conn.Write(b)
	}
	*s.buffer = append(*s.buffer, b...)
	return len(b), nil
}

func (s *corkedSocket) cork() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffer = corkBuffers.Get().(*[]byte)
	s.corked.Store(true)
}

func (s *corkedSocket) uncork() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.Conn.Write(*s.buffer)
	*s.buffer = (*s.buffer)[:0]
	corkBuffers.Put(s.buffer)
	s.buffer = nil
	s.corked.Store(false)
	return err
}
