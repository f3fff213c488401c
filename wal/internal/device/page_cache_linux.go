package device

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// WriteRange writes the dirty pages among n bytes of a file to the device, and waits for that.
// The error unwraps to errors.ErrUnsupported if the call is not available.
func WriteRange(f *os.File, at, n int64) error {
	return syncFileRange(func(flags int) error { return unix.SyncFileRange(int(f.Fd()), at, n, flags) })
}

func syncFileRange(call func(flags int) error) error {
	for {
		err := call(unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER)
		switch err {
		case unix.EINTR:
			continue
		case unix.EPERM, unix.EACCES, unix.EINVAL, unix.ESPIPE:
			if call(0) == err { // this does no I/O, so a sandbox refuses the call itself
				return errors.ErrUnsupported
			}
		}
		return os.NewSyscallError("sync_file_range", err)
	}
}

// isCached tries to read b without waiting for the device. It returns true if the file system cannot tell.
func isCached(f *os.File, b []byte, at int64) bool {
	_, err := unix.Preadv2(int(f.Fd()), [][]byte{b}, at, unix.RWF_NOWAIT)
	return err != unix.EAGAIN
}

// disableReadahead makes reads through f ask the device for no more than they need.
func disableReadahead(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) }

// ReadOnce precedes a scan of a file that should not displace other data from the page cache. done
// evicts the file, unless its beginning was cached before.
func ReadOnce(f *os.File) (done func()) {
	if isCached(f, make([]byte, 1), 0) {
		return func() {}
	}
	return func() { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }
}

// StartRead asks the kernel to read a range into the page cache, and does not wait for that.
func StartRead(r FileRange) {
	if f, err := OpenForReading(r.Path); err == nil {
		_ = unix.Fadvise(int(f.Fd()), r.At, r.N, unix.FADV_WILLNEED)
		f.Close()
	}
}
