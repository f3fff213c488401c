package wal

import (
	"os"

	"troupe/wal/internal/fsys"
)

// Fsync makes a file or directory durable. Use it instead of f.Sync, which can succeed although ext4
// has lost f's size or name.
func Fsync(f *os.File) error { return fsys.Fsync(f) }
