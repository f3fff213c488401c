package device

import (
	"os"
	"syscall"
)

// OpenForReading is os.Open for a regular file. Every fetch from disk opens a segment, and os.Open
// spends several system calls on trying to add the file to the network poller.
func OpenForReading(path string) (*os.File, error) {
	for {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		if err != syscall.EINTR {
			return nil, &os.PathError{Op: "open", Path: path, Err: err}
		}
	}
}
