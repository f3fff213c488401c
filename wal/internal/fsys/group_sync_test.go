package fsys

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

var errDisk = errors.New("the disk says no")

// groupBench is a groupSync whose fsync and syncfs calls block until the test ends them.
type groupBench struct {
	*groupSync
	t       *testing.T
	all     chan error // ends the syncfs in progress
	own     chan error // ends one fsync
	rounds  int        // syncfs begun
	fsyncs  int        // begun
	results map[string]error
	mu      sync.Mutex
}

func newGroupBench(t *testing.T, maxSyncs, from int) *groupBench {
	b := &groupBench{t: t, all: make(chan error), own: make(chan error), results: map[string]error{}}
	b.groupSync = &groupSync{maxSyncs: maxSyncs, syncAllFrom: from, all: func() error {
		b.mu.Lock()
		b.rounds++
		b.mu.Unlock()
		return <-b.all
	}}
	return b
}

// submit starts a goroutine for each name, which syncs one file.
func (b *groupBench) submit(names ...string) {
	for _, name := range names {
		go func() {
			err := b.sync(1, func() bool { return true }, func() error {
				b.mu.Lock()
				b.fsyncs++
				b.mu.Unlock()
				return <-b.own
			})
			b.mu.Lock()
			defer b.mu.Unlock()
			b.results[name] = err
		}()
		synctest.Wait()
	}
}

// served checks that exactly these callers have returned, and how many syncfs and fsync calls were
// started.
func (b *groupBench) served(rounds, fsyncs int, names ...string) {
	b.t.Helper()
	synctest.Wait()
	var got []string
	for name := range b.results {
		got = append(got, name)
	}
	slices.Sort(got)
	if !slices.Equal(got, names) || b.rounds != rounds || b.fsyncs != fsyncs {
		b.t.Errorf("served are %v by %d syncfs and %d fsyncs, want %v by %d and %d", got, b.rounds, b.fsyncs, names, rounds, fsyncs)
	}
}

func TestFewFilesAreSyncedEachAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGroupBench(t, 2, 3)
		b.submit("a", "b", "c", "d") // c and d wait for their turn: too few for a syncfs
		b.served(0, 2)
		b.own <- nil
		b.own <- errDisk
		b.served(0, 4, "a", "b")
		b.own <- nil
		b.own <- nil
		b.served(0, 4, "a", "b", "c", "d")
		if (b.results["a"] == nil) == (b.results["b"] == nil) {
			t.Errorf("one of two fsyncs failed, the results are %v", b.results)
		}
	})
}

// A syncfs may miss a file that was written after it began.
func TestFilesThatComeDuringSyncfsWaitForTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGroupBench(t, 1, 2)
		b.submit("a", "b", "c", "d", "e") // b and c make a group
		b.served(1, 1)
		b.all <- nil
		b.served(2, 1, "b", "c")
		b.all <- nil
		b.served(2, 1, "b", "c", "d", "e")
		b.own <- nil
		b.served(2, 1, "a", "b", "c", "d", "e")
	})
}

// A single file does not wait for a syncfs in progress, but further files do.
func TestFewFsyncsBesideSyncfs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGroupBench(t, 3, 2)
		b.submit("a", "b", "c", "d", "e") // d and e make a group
		b.served(1, 3)
		for range 3 {
			b.own <- nil
		}
		b.submit("f", "g")
		b.served(1, 4, "a", "b", "c")
		b.all <- nil
		b.served(1, 5, "a", "b", "c", "d", "e")
		b.own <- nil
		b.own <- nil
		b.served(1, 5, "a", "b", "c", "d", "e", "f", "g")
	})
}

// The kernel reports an error once, and it may concern a file that arrives after the failed syncfs.
func TestNoSyncfsFollowsOneThatFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGroupBench(t, 1, 2)
		b.submit("a", "b", "c", "d", "e")
		b.all <- errDisk
		b.served(1, 1)
		for range 4 {
			b.own <- nil
		}
		b.own <- errDisk
		b.served(1, 5, "a", "b", "c", "d", "e")
		failed := 0
		for _, err := range b.results {
			if errors.Is(err, errDisk) {
				failed++
			}
		}
		if failed != 1 {
			t.Errorf("%d of 5 are told of an error, which concerned one file", failed)
		}
	})
}

func TestCrowdedDiskIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newGroupBench(t, 1, 2)
		b.submit("a", "b", "c")
		b.all <- ErrAlone
		for range 3 {
			b.own <- nil
		}
		b.served(1, 3, "a", "b", "c")
		b.submit("d", "e", "f")
		b.all <- nil
		b.own <- nil
		b.served(2, 4, "a", "b", "c", "d", "e", "f")
	})
}

// A syncfs does not cover files on other disks.
func TestFileElsewhereIsNotGrouped(t *testing.T) {
	g := &groupSync{maxSyncs: 1, syncAllFrom: 1, all: func() error { return nil }}
	fsyncs := 0
	must(t, g.sync(1, func() bool { return false }, func() error { fsyncs++; return nil }))
	if fsyncs != 1 {
		t.Errorf("%d fsyncs of a file on another disk", fsyncs)
	}
}
