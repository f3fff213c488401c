package rig

import (
	"os"

	"golang.org/x/sys/unix"
)

// Evict drops a range of a file from the page cache. A failure only makes TouchPages slower.
func Evict(path string, offset, length int64) {
	if f, err := os.Open(path); err == nil {
		defer f.Close()
		_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_DONTNEED)
	}
}

// WriteBack makes everything durable in the file system of a directory.
func WriteBack(directory string) error {
	f, err := os.Open(directory)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}
