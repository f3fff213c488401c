package fsys

import (
	"os"

	"golang.org/x/sys/unix"
)

// blockBytes returns the unit of statfs's block counts, f_frsize. f_bsize is the preferred I/O
// size, which is up to 256 times larger on virtiofs and network file systems. If a file system
// leaves f_frsize 0, the two are the same.
func blockBytes(s *unix.Statfs_t) int64 {
	if s.Frsize > 0 {
		return int64(s.Frsize)
	}
	return int64(s.Bsize)
}

// allocate reserves disk space for a range of a file without writing it. The file's size changes
// only if grow is set.
func allocate(f *os.File, at, bytes int64, grow bool) error {
	mode := uint32(unix.FALLOC_FL_KEEP_SIZE)
	if grow {
		mode = 0
	}
	return unix.Fallocate(int(f.Fd()), mode, at, bytes)
}

// DirectIO is the flag that opens a file without the page cache.
const DirectIO = unix.O_DIRECT
