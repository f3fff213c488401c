package remote

import (
	"bufio"
	"net"
	"sync"
	"time"
)

// timeouts are the limits after which a connection is given up.
type timeouts struct {
	// handshake limits the time from dialing or accepting to the end of the hellos.
	handshake time.Duration
	// keepalive is the time between two keepalives. A peer that misses three is stalled.
	keepalive time.Duration
	// unacknowledged is how long sent data may wait for TCP's acknowledgement. Without it, a connection
	// would outlive a cut of the network, and then wait for TCP's long backoff.
	unacknowledged time.Duration
}

var defaultTimeouts = timeouts{handshake: 5 * time.Second, keepalive: 4 * time.Second, unacknowledged: 2 * time.Second}

func (t timeouts) silence() time.Duration { return 3 * t.keepalive }

// The sizes of a socket's buffers. TLS would otherwise make a system call for each record of 16 KiB.
const (
	readBufferBytes  = 128 << 10
	writeBufferBytes = 256 << 10
)

// socket is the TCP connection below TLS. It is unbuffered, and leaves deadlines to its user, until the
// handshake has succeeded.
type socket struct {
	net.Conn
	in      *bufio.Reader // nil: reads are not buffered
	silence time.Duration // that a read waits for; 0: the connection's deadline applies

	mu  sync.Mutex    // TLS may write from the goroutine that reads
	out *bufio.Writer // nil: writes are not buffered
}

// established replaces the handshake's deadline with the timeouts of a link.
func (s *socket) established(t timeouts) error {
	s.silence = t.silence()
	if err := s.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return limitUnacknowledged(s.Conn.(*net.TCPConn), t.unacknowledged)
}

// bufferReads must be called by the goroutine that reads.
func (s *socket) bufferReads() { s.in = bufio.NewReaderSize(readerFunc(s.read), readBufferBytes) }

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if s.in != nil {
		return s.in.Read(b)
	}
	return s.read(b)
}

func (s *socket) read(b []byte) (int, error) {
	if s.silence > 0 {
		if err := s.SetReadDeadline(time.Now().Add(s.silence)); err != nil {
			return 0, err
		}
	}
	return s.Conn.Read(b)
}

// bufferWrites makes Write keep its bytes until flush, or until the buffer is full.
func (s *socket) bufferWrites() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.out = bufio.NewWriterSize(s.Conn, writeBufferBytes)
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out != nil {
		return s.out.Write(b)
	}
	return s.Conn.Write(b)
}

// flush writes the buffer, and waits while the peer's window is full.
func (s *socket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out.Flush()
}
