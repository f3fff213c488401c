package wal

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"troupe/wal/internal/format"
)

// The modes of a log's files.
const (
	logMode     fs.FileMode = 0o640
	privateMode fs.FileMode = 0o600
)

// modeIn returns the mode for new files in a replica's directory, which may still have its
// temporary name.
func modeIn(directory string) fs.FileMode {
	if p, _, ok := format.ParseReplicaName(strings.TrimSuffix(filepath.Base(directory), newSuffix)); ok && p.Topic == format.CatalogTopic {
		return privateMode
	}
	return logMode
}

// restrict makes the files in a directory accessible only to their owner. Older versions made them
// group-readable. It ignores errors, because some file systems have no modes.
func restrict(directory string) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return // opening the log will report it
	}
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&^privateMode != 0 {
			_ = os.Chmod(filepath.Join(directory, e.Name()), privateMode)
		}
	}
}
