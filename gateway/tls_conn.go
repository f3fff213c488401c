package gateway

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
)

// tlsConn is a TLS connection.
type tlsConn struct {
	*tls.Conn
	small   *bufio.Writer // coalesces small parts of frames, each of which would otherwise be its own TLS record
	records *tlsTransport
}

// smallWrite is the size up to which parts are coalesced.
const smallWrite = 4 << 10

// serverHandshake performs the TLS handshake within the socket's deadlines. peeked holds the bytes
// that were already read from the socket.
func serverHandshake(socket net.Conn, peeked *bufio.Reader, config *tls.Config, slots handshakeSlots) (*tlsConn, error) {
	r := &tlsTransport{Conn: socket, out: socket, peeked: peeked, slots: slots}
	conn := tls.Server(r, config)
	slots.take()
	err := conn.Handshake()
	slots.giveBack()
	r.slots = nil
	return &tlsConn{Conn: conn, small: bufio.NewWriterSize(conn, smallWrite), records: r}, err
}

// writeAll writes the parts of frames.
func (e *tlsConn) writeAll(parts net.Buffers) error {
	pool, size := &recordBuffers, 0
	for _, part := range parts {
		size += len(part)
	}
	if size >= 2*largeRecordBuffer {
		pool = &largeRecordBuffers
	}
	buffer := pool.Get().(*bufio.Writer)
	defer pool.Put(buffer)
	e.records.startBuffering(buffer)
	for _, part := range parts {
		_, _ = e.small.Write(part) // Flush returns its error
	}
	return errors.Join(e.small.Flush(), e.records.flush())
}

// close sends close_notify. The socket stays open.
func (e *tlsConn) close() {
	e.records.writeTo(e.records.Conn) // CloseWrite sets its own deadline
	_ = e.CloseWrite()                // an error means that the client is gone
}

// tlsTransport carries TLS records between a socket and crypto/tls. It writes several at once,
// because a system call costs about as much as encrypting a record.
type tlsTransport struct {
	net.Conn
	peeked *bufio.Reader  // what was read before the client was known to speak TLS; nil once consumed
	slots  handshakeSlots // for the handshake; nil after it

	mu       sync.Mutex    // the reader may respond to a TLS record while replies are being written
	out      io.Writer     // writes to the socket
	buffered *bufio.Writer // records that wait for flush, or nil
}

// recordBuffers each hold a few records of 16 KiB.
var recordBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

// largeRecordBuffers make large fetches a tenth faster. Only they get one, because a client that does not
// read holds its buffer.
var largeRecordBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, largeRecordBuffer) }}

const largeRecordBuffer = 256 << 10

// Read reads records. A handshake gives up its slot while it waits for the client.
func (r *tlsTransport) Read(b []byte) (int, error) {
	if r.peeked != nil && r.peeked.Buffered() > 0 {
		return r.peeked.Read(b)
	}
	r.peeked = nil
	if r.slots != nil {
		r.slots.giveBack()
		defer r.slots.take()
	}
	return r.Conn.Read(b)
}

// Write writes a record, or buffers it for flush.
func (r *tlsTransport) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.buffered != nil {
		return r.buffered.Write(b)
	}
	if r.slots != nil {
		r.slots.giveBack()
		defer r.slots.take()
	}
	return r.out.Write(b)
}

// writeTo replaces the writer for the socket.
func (r *tlsTransport) writeTo(out io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out = out
}

// startBuffering makes Write buffer records in w until flush, or until w is full.
func (r *tlsTransport) startBuffering(w *bufio.Writer) {
	r.mu.Lock()
	w.Reset(r.out)
	r.buffered = w
	r.mu.Unlock()
}

// flush writes the buffered records.
func (r *tlsTransport) flush() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.buffered
	r.buffered = nil
	err := w.Flush()
	w.Reset(nil) // do not keep the socket alive
	return err
}
