package remote

import (
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitUnacknowledged makes the kernel end a connection whose data stays unacknowledged.
func limitUnacknowledged(c *net.TCPConn, limit time.Duration) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	err = raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
	})
	return errors.Join(err, set)
}

// eagerWriter writes to a connection without waiting, and without allocating.
type eagerWriter struct {
	raw     syscall.RawConn
	once    func(fd uintptr) bool // writes data, and sets written
	data    []byte
	written int
}

func (w *eagerWriter) attach(c *net.TCPConn) (err error) {
	w.once = func(fd uintptr) bool {
		if n, err := unix.Write(int(fd), w.data); err == nil {
			w.written = n
		}
		return true
	}
	w.raw, err = c.SyscallConn()
	return err
}

// write returns how many bytes the kernel has taken.
func (w *eagerWriter) write(b []byte) int {
	w.data, w.written = b, 0
	_ = w.raw.Write(w.once) // a later write meets the same error
	return w.written
}
