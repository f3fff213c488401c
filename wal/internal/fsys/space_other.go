//go:build !linux

package fsys

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// blockBytes returns the unit of statfs's block counts. The BSDs and macOS have the preferred I/O
// size in another field.
func blockBytes(s *unix.Statfs_t) int64 { return int64(s.Bsize) }

// allocate is supported only on Linux.
func allocate(*os.File, int64, int64, bool) error { return errors.ErrUnsupported }

// DirectIO is the flag that opens a file without the page cache. It is used only on Linux.
const DirectIO = 0
