//go:build unix

package gateway

import (
	"errors"
	"net"
	"syscall"
)

// directWriter writes to a socket without waiting. It must be used by one goroutine at a time.
type directWriter struct {
	raw  syscall.RawConn
	once func(fd uintptr) bool // try, as a value: creating one for each write would allocate
	rest []byte
	err  error
}

// newDirectWriter returns nil if conn is not a socket.
func newDirectWriter(conn net.Conn) *directWriter {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil
	}
	w := &directWriter{raw: raw}
	w.once = w.try
	return w
}

// write writes what the socket's buffer has room for, and returns the rest.
func (w *directWriter) write(b []byte) (rest []byte, err error) {
	if len(b) == 0 {
		return nil, nil
	}
	w.rest, w.err = b, nil
	err = w.raw.Write(w.once)
	rest, w.rest = w.rest, nil
	return rest, errors.Join(err, w.err)
}

// try writes once. It always returns true, since RawConn.Write would otherwise wait and call it again.
func (w *directWriter) try(fd uintptr) bool {
	n, err := syscall.Write(int(fd), w.rest)
	switch {
	case err == nil:
		w.rest = w.rest[n:]
	case err != syscall.EAGAIN && err != syscall.EINTR:
		w.err = err
	}
	return true
}
