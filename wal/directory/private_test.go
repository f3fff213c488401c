package directory

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The catalog's log holds credentials, so only the owner can read its files, including those that
// an older version created.
func TestCatalogIsPrivate(t *testing.T) {
	b := newBench(t, Options{})
	catalog, replica := id.Partition{Topic: format.CatalogTopic}, id.Replica(99)
	must(t, b.directory.Create(catalog, replica, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
	path := b.directory.replica(catalog, replica)
	modes := func(directory string, want fs.FileMode) {
		t.Helper()
		entries, err := os.ReadDir(directory)
		must(t, err)
		if len(entries) < 2 {
			t.Errorf("%s has %d files", directory, len(entries))
		}
		for _, e := range entries {
			info, err := e.Info()
			must(t, err)
			if info.Mode().Perm() != want {
				t.Errorf("%s has mode %v, want %v", e.Name(), info.Mode(), want)
			}
		}
	}
	modes(path, 0o600)
	entries, err := os.ReadDir(path)
	must(t, err)
	for _, e := range entries {
		must(t, os.Chmod(filepath.Join(path, e.Name()), fsys.LogMode))
	}
	l, err := b.directory.Open(catalog, replica)
	must(t, err)
	modes(path, 0o600)
	must(t, l.SaveCheckpoint(new(initialCheckpoint())))
	modes(path, 0o600)
	must(t, l.Close())
	modes(b.replicaPath(), fsys.LogMode)
}
