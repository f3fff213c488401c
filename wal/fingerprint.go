package wal

import (
	"path/filepath"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// Fingerprint returns a text that survives restarts and remounts. It differs for a directory at another
// path and, on the usual file systems of Linux, for a copy of the files at the same path. A snapshot of the
// block device keeps it. Hashes of it are stored, so its format must not change.
func (d *Directory) Fingerprint() string {
	// The data directory itself may be the root of a volume, whose inode number is always the same.
	path := filepath.Join(d.path, format.ReplicasName)
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return path + fsys.InodeFingerprint(path)
}
