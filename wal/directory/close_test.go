package directory

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

func TestClosedDirectoryDoesNotRestoreSpare(t *testing.T) {
	b := newBench(t, Options{})
	must(t, b.directory.Close())
	must(t, os.RemoveAll(filepath.Join(b.path, format.SpareName)))
	_, err := b.directory.Space()
	must(t, err)
	if fsys.HasAnyFile(b.path, format.SpareName) {
		t.Error("the spare file was created after Close")
	}
}

func TestClosedDirectoryLeavesNextOpeningAlone(t *testing.T) {
	b := withRemovedReplicas(t, Options{})
	closed := b.directory
	must(t, closed.Close())
	b.start()
	must(t, createEmpty(b, endRemoved))
	want := string(readRegister(t, b))
	if err := closed.CompactRegister(endRemoved); err != nil || string(readRegister(t, b)) != want {
		t.Errorf("the register was compacted after Close: %v", err)
	}
	_, err := closed.Open(testPartition, testReplica)
	wantErr(t, err, partitions.ErrClosed)

	_, err = b.directory.Abandon(testPartition, testReplica, 1000)
	must(t, err)
	_, err = closed.Abandoned()
	wantErr(t, err, partitions.ErrClosed)
	wantErr(t, closed.DeleteAbandoned(onlyAbandoned(t, b.directory)), partitions.ErrClosed)
	onlyAbandoned(t, b.directory)
}

func TestCloseWaitsForRegisterCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := &fsystest.Faulty{}
		b := withRemovedReplicas(t, Options{Hooks: Hooks{System: sys}})
		resume, results := make(chan struct{}), make(chan error, 2)
		sys.Watch = func(string) { <-resume }
		go func() { results <- b.directory.CompactRegister(endRemoved) }()
		synctest.Wait()
		go func() { results <- b.directory.Close() }()
		synctest.Wait()
		if len(results) > 0 {
			t.Error("Close returned during the compaction")
		}
		close(resume)
		must(t, <-results)
		must(t, <-results)
	})
}
