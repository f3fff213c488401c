package terminal

import (
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// onceUnread calls ended if the other end of a pipe or socket is closed before stop is called.
// After stop returns, ended is no longer called.
func onceUnread(out syscall.Conn, ended func()) (stop func()) {
	var stopping [2]int
	if err := unix.Pipe2(stopping[:], unix.O_CLOEXEC); err != nil {
		return func() {} // the next write will detect it
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if awaitUnread(out, stopping[0]) {
			ended()
		}
	})
	return func() {
		unix.Close(stopping[1])
		waiting.Wait()
		unix.Close(stopping[0])
	}
}

// awaitUnread waits until the other end of out or of stopping is closed, and reports whether it was
// out's.
func awaitUnread(out syscall.Conn, stopping int) (unread bool) {
	raw, err := out.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(descriptor uintptr) {
		// No events are requested, because poll always reports POLLERR and POLLHUP.
		polled := []unix.PollFd{{Fd: int32(descriptor)}, {Fd: int32(stopping)}}
		_, err := unix.Poll(polled, -1)
		for err == unix.EINTR {
			_, err = unix.Poll(polled, -1)
		}
		unread = polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
	})
	return unread
}
