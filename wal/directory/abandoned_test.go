package directory

import (
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/fsys/fsystest"
)

func onlyAbandoned(t *testing.T, d *Directory) partitions.AbandonedLog {
	t.Helper()
	announced := d.HasAbandoned()
	logs, err := d.Abandoned()
	if !announced || err != nil || len(logs) != 1 || logs[0].Bytes == 0 {
		t.Fatalf("abandoned logs: %v, %+v, %v", announced, logs, err)
	}
	return logs[0]
}

// TestAbandonInterrupted fails the disk at every step. After a restart, the replica is either intact
// or set aside.
func TestAbandonInterrupted(t *testing.T) {
	for failAt, done := 1, false; !done; failAt++ {
		for _, after := range []bool{false, true} {
			sys := &fsystest.Faulty{}
			b := newBench(t, Options{Hooks: Hooks{System: sys}})
			sys.Count, sys.FailAt, sys.After = 0, failAt, after
			_, err := b.directory.Abandon(testPartition, testReplica, 1000)
			done, sys.FailAt = err == nil, 0
			_, err = b.directory.Abandoned() // must not remove the holder of an unfinished move
			must(t, err)
			b.kill()
			b.start()
			if l, err := b.directory.Open(testPartition, testReplica); err == nil {
				must(t, l.Close())
			} else {
				wantErr(t, err, wal.ErrRemoved)
			}
			_, err = b.directory.Abandon(testPartition, testReplica, 2000)
			must(t, err)
			if l := onlyAbandoned(t, b.directory); !fsys.HasAnyFile(l.Path, format.HardStateName) || len(b.directory.Held()) > 0 {
				t.Fatalf("failed at step %d: the replica was not moved to %s", failAt, l.Path)
			}
		}
	}
}

func TestOnlyAbandonedLogsAreDeletedFromAside(t *testing.T) {
	b := newBench(t, Options{})
	_, err := b.directory.Abandon(testPartition, testReplica, 1000)
	must(t, err)
	aside := filepath.Join(b.path, format.AsideName)
	others := []string{"t7-p0-r12-1", "t7-p0-r12-recovered", "t7-p0-r12-abandoned-20260102T150405Z.keep"}
	for _, name := range others {
		must(t, os.MkdirAll(filepath.Join(aside, name, "t7-p0-r12"), 0o750))
	}
	must(t, b.directory.DeleteAbandoned(onlyAbandoned(t, b.directory)))
	logs, err := b.directory.Abandoned()
	if names, _ := fsys.NamesIn(aside); err != nil || len(logs) > 0 || len(names) != len(others) {
		t.Errorf("aside/ has %v, and lists %v, %v", names, logs, err)
	}
}

func TestSavedFilesOfARemovedReplicaAreReadable(t *testing.T) {
	b := newBench(t, Options{})
	path, err := b.directory.KeepAside(testPartition, testReplica)
	must(t, err)
	must(t, b.directory.Remove(testPartition, testReplica))
	lastEntryIn(t, path)
}

// lastEntryIn returns the last entry that the offline tools read in a replica's directory.
func lastEntryIn(t *testing.T, path string) (last id.Index) {
	t.Helper()
	o, err := OpenReadOnly(path)
	must(t, err)
	defer o.Close()
	must(t, o.Frames(o.Replicas[0], 0, func(s Stretch) (bool, error) {
		if !s.Bad {
			last = s.Index
		}
		return !s.Bad, nil
	}))
	return last
}
