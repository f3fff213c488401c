package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// evict drops a range of a file from the page cache. A failure only makes touchPages slower.
func evict(path string, offset, length int64) {
	if f, err := os.Open(path); err == nil {
		defer f.Close()
		_ = unix.Fadvise(int(f.Fd()), offset, length, unix.FADV_DONTNEED)
	}
}
