package gateway

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
)

// encrypted is a connection over TLS.
type encrypted struct {
	*tls.Conn
	small   *bufio.Writer // puts small parts of frames together: each would be a record of its own
	records *records
}

// smallWrite is up to which length parts are put together.
const smallWrite = 4 << 10

// encrypt shakes hands with a client over a socket, of which ahead has read already, within the socket's deadlines.
func encrypt(socket net.Conn, ahead *bufio.Reader, config *tls.Config, turns turns) (*encrypted, error) {
	r := &records{Conn: socket, out: socket, ahead: ahead, turns: turns}
	conn := tls.Server(r, config)
	turns.take()
	err := conn.Handshake()
	turns.giveBack()
	r.turns = nil
	return &encrypted{Conn: conn, small: bufio.NewWriterSize(conn, smallWrite), records: r}, err
}

// writeAll writes the parts of frames.
func (e *encrypted) writeAll(parts net.Buffers) error {
	e.records.gather()
	for _, part := range parts {
		_, _ = e.small.Write(part) // Flush returns its error
	}
	return errors.Join(e.small.Flush(), e.records.send())
}

// close tells the client that nothing more comes. The socket stays open.
func (e *encrypted) close() {
	e.records.writeTo(e.records.Conn) // CloseWrite sets its own deadline
	_ = e.CloseWrite()                // a client that does not take it is gone
}

// records carries TLS records between a socket and what encrypts them. It writes several at once: each call of the system costs about as much as
// encrypting a record.
type records struct {
	net.Conn
	ahead *bufio.Reader // what was read before the client was known to speak TLS; nil: nothing is left
	turns turns         // of the handshake; nil after it

	mu       sync.Mutex    // what reads may answer a record while answers are written
	out      io.Writer     // writes to the socket
	gathered *bufio.Writer // records that wait for send; nil: none does
}

// gatherers hold a few records of 16 KiB.
var gatherers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

// Read reads records. A handshake that waits for its client leaves its turn to others.
func (r *records) Read(b []byte) (int, error) {
	if r.ahead != nil && r.ahead.Buffered() > 0 {
		return r.ahead.Read(b)
	}
	r.ahead = nil
	if r.turns != nil {
		r.turns.giveBack()
		defer r.turns.take()
	}
	return r.Conn.Read(b)
}

// Write writes a record, or keeps it for send.
func (r *records) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gathered != nil {
		return r.gathered.Write(b)
	}
	if r.turns != nil {
		r.turns.giveBack()
		defer r.turns.take()
	}
	return r.out.Write(b)
}

// writeTo replaces the writer for the socket.
func (r *records) writeTo(out io.Writer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out = out
}

// gather has records wait for send, or until there are many.
func (r *records) gather() {
	w := gatherers.Get().(*bufio.Writer)
	r.mu.Lock()
	w.Reset(r.out)
	r.gathered = w
	r.mu.Unlock()
}

// send writes the records that wait.
func (r *records) send() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.gathered
	r.gathered = nil
	err := w.Flush()
	w.Reset(nil) // the socket is not to be kept alive
	gatherers.Put(w)
	return err
}
