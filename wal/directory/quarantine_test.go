package directory

import (
	"os"
	"testing"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

func TestQuarantineOutlastsACrash(t *testing.T) {
	b := newBench(t, Options{})
	for i, want := range []partitions.StoredQuarantine{{}, {Reason: "outdated"}, {Diverged: true, Reason: "differs"}} {
		if i > 0 {
			must(t, b.directory.SaveQuarantine(testPartition, testReplica, want))
		}
		b.kill()
		b.start()
		l, err := b.directory.Open(testPartition, testReplica)
		must(t, err)
		must(t, l.Close())
		if got, err := b.directory.LoadQuarantine(testPartition, testReplica); got != want || err != nil {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

// The disk fails at every step. The log must never be deleted, nor be subject to the limits of abandoned ones.
func TestKeepDivergedInterrupted(t *testing.T) {
	for failAt, done := 1, false; !done; failAt++ {
		sys := &fsystest.Faulty{}
		b := newBench(t, Options{Hooks: Hooks{System: sys}})
		sys.Count, sys.FailAt = 0, failAt
		_, err := b.directory.KeepDiverged(testPartition, testReplica, 1000)
		done, sys.FailAt = err == nil, 0
		b.kill()
		b.start()
		_, err = b.directory.KeepDiverged(testPartition, testReplica, 2000)
		must(t, err)
		abandoned, _ := b.directory.Abandoned()
		paths, err := b.directory.Diverged()
		if err != nil || len(abandoned) > 0 || len(paths) != 1 || !fsys.HasAnyFile(paths[0], format.HardStateName) {
			t.Fatalf("failed at step %d: diverged %q, abandoned %v, %v", failAt, paths, abandoned, err)
		}
		must(t, os.RemoveAll(paths[0]))
		if paths, err := b.directory.Diverged(); len(paths) > 0 || err != nil {
			t.Fatalf("after the deletion: %q, %v", paths, err)
		}
	}
}
