package wal

import (
	"os"

	"golang.org/x/sys/unix"
)

// blockBytes is the unit of the blocks that statfs counts: f_frsize. f_bsize is the size that reads and writes go best with, up to
// 256 times as much on virtiofs and network file systems. Where a file system leaves f_frsize 0, the two are one.
func blockBytes(s *unix.Statfs_t) int64 {
	if s.Frsize > 0 {
		return int64(s.Frsize)
	}
	return int64(s.Bsize)
}

// allocate takes room on the disk for a part of a file, without a write. Only with grow does the file reach that far then.
func allocate(f *os.File, at, bytes int64, grow bool) error {
	mode := uint32(unix.FALLOC_FL_KEEP_SIZE)
	if grow {
		mode = 0
	}
	return unix.Fallocate(int(f.Fd()), mode, at, bytes)
}

// directIO is the flag that opens a file without the page cache.
const directIO = unix.O_DIRECT
