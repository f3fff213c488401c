//go:build !linux

package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// blockBytes is the unit of the blocks that statfs counts: the BSDs, macOS among them, keep the size that input and output go best
// with in another field.
func blockBytes(s *unix.Statfs_t) int64 { return int64(s.Bsize) }

// allocate would take room on the disk in advance.
func allocate(*os.File, int64, int64, bool) error { return errors.ErrUnsupported }

// directIO is the flag that opens a file without the page cache. It is used only on Linux.
const directIO = 0
