package directory

import (
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/fsys/fsystest"
)

// creationWatcher checks that no replica's directory gets its final name before all its files are
// durable.
type creationWatcher struct {
	t     *testing.T
	fails bool // every syncfs fails

	mu       sync.Mutex
	unsynced map[string]bool // paths
	all      int             // syncfs that began
	own      int             // files with an fsync of their own
}

func (w *creationWatcher) Do(s wal.Step, do func() error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch s.Kind {
	case wal.StepWrite:
		w.unsynced[s.Path], w.unsynced[filepath.Dir(s.Path)] = true, true
	case wal.StepSync, wal.StepSyncDirectory:
		w.own++
		delete(w.unsynced, s.Path)
	case wal.StepSyncAll:
		w.all++
		if w.fails {
			return fsystest.ErrDisk
		}
		covered := maps.Clone(w.unsynced)
		w.mu.Unlock()
		err := do()
		w.mu.Lock()
		maps.DeleteFunc(w.unsynced, func(path string, _ bool) bool { return covered[path] })
		return err
	case wal.StepRename:
		for path := range w.unsynced { // any order
			if strings.HasPrefix(path, s.Path) {
				w.t.Errorf("%s gets its name before %s is durable", s.Path, path)
			}
		}
	}
	return do()
}

// TestManyBeginTogether: concurrent creations share a syncfs, and fall back to their own fsyncs if
// it fails.
func TestManyBeginTogether(t *testing.T) {
	const replicas = 40
	for _, fails := range []bool{false, true} {
		w := &creationWatcher{t: t, unsynced: map[string]bool{}}
		b := newBench(t, Options{Steps: w, SyncAllFrom: 1})
		w.mu.Lock()
		w.all, w.own, w.fails = 0, 0, fails
		w.mu.Unlock()
		var made sync.WaitGroup
		for r := range id.Replica(replicas) {
			made.Go(func() {
				if err := b.directory.Create(id.Partition{Topic: 50, Number: int32(r)}, 100+r, newInitial(), partitions.HardState{Term: 1, Commit: 1}); err != nil {
					t.Errorf("replica %d: %v", 100+r, err)
				}
			})
		}
		made.Wait()
		if w.all == 0 || fails && w.own < 3*replicas {
			t.Errorf("a syncfs fails: %v; there were %d, and %d files had an fsync", fails, w.all, w.own)
		}
		for r := range id.Replica(replicas) {
			l, err := b.directory.Open(id.Partition{Topic: 50, Number: int32(r)}, 100+r)
			must(t, err)
			must(t, l.Close())
		}
		must(t, b.directory.Close())
	}
}
