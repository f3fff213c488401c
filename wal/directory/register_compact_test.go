package directory

import (
	"errors"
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

// The replicas from firstRemoved up to endRemoved are created and removed.
const firstRemoved, endRemoved = testReplica + 1, testReplica + 13

func withRemovedReplicas(t *testing.T, o Options) *bench {
	b := newBench(t, o)
	for r := firstRemoved; r < endRemoved; r++ {
		must(t, createEmpty(b, r))
		must(t, b.directory.Remove(testPartition, r))
	}
	b.directory.SetFeatureLevel(wal.RegisterFloorLevel)
	return b
}

func createEmpty(b *bench, r id.Replica) error {
	return b.directory.Create(testPartition, r, nil, partitions.HardState{})
}

func readRegister(t *testing.T, b *bench) []byte {
	contents, err := os.ReadFile(filepath.Join(b.path, format.RegisterName))
	must(t, err)
	return contents
}

func checkStillRemoved(t *testing.T, b *bench) {
	t.Helper()
	for r := firstRemoved; r < endRemoved; r++ {
		wantErr(t, createEmpty(b, r), wal.ErrRemoved)
		must(t, b.directory.Remove(testPartition, r))
	}
	l, err := b.directory.Open(testPartition, testReplica)
	must(t, err)
	must(t, l.Close())
}

func TestCompactedRegisterRefusesRemovedIDs(t *testing.T) {
	b := withRemovedReplicas(t, Options{})
	must(t, createEmpty(b, endRemoved+1))
	must(t, b.directory.Remove(testPartition, endRemoved+1))
	must(t, b.directory.CompactRegister(endRemoved))
	golden(t, "register-floor", readRegister(t, b))
	for range 3 { // each start rewrites the file
		if n := len(b.directory.register.ids); n != 2 {
			t.Fatalf("the register has %d ids, want 2", n)
		}
		checkStillRemoved(t, b)
		b.kill()
		b.start()
	}
	must(t, createEmpty(b, endRemoved))
}

func TestRegisterIsNotCompactedBelowItsLevel(t *testing.T) {
	b := withRemovedReplicas(t, Options{})
	b.kill()
	b.start()
	b.directory.SetFeatureLevel(wal.RegisterFloorLevel - 1)
	must(t, b.directory.CompactRegister(endRemoved))
	if _, floor, _ := format.ParseRegisterWithFloor(readRegister(t, b)); floor != 0 {
		t.Errorf("the floor is %d", floor)
	}
}

func TestCompactedRegisterKeepsUnfinishedRemovals(t *testing.T) {
	b := withRemovedReplicas(t, Options{})
	must(t, fsys.MakeDirectory(b.directory.replica(testPartition, firstRemoved)))
	must(t, b.directory.CompactRegister(endRemoved))
	b.kill()
	b.start()
	if fsys.HasAnyFile(b.directory.replicas(), format.ReplicaName(testPartition, firstRemoved)) {
		t.Error("the removed replica's directory is left")
	}
}

func TestRegisterCompactionInterrupted(t *testing.T) {
	for failAt, done := 1, false; !done; failAt++ {
		for _, after := range []bool{false, true} {
			sys := &fsystest.Faulty{}
			b := withRemovedReplicas(t, Options{Hooks: Hooks{System: sys}})
			sys.Count, sys.FailAt, sys.After = 0, failAt, after
			err := b.directory.CompactRegister(endRemoved)
			done, sys.FailAt = err == nil, 0
			created := createEmpty(b, endRemoved) == nil
			if !created && errors.Is(err, fsys.ErrNotReplaced) {
				t.Errorf("step %d: the register is unchanged, but accepts no records", failAt)
			}
			b.kill()
			b.start()
			checkStillRemoved(t, b)
			if created && !b.directory.Registered(endRemoved) {
				t.Errorf("step %d: a later record is lost", failAt)
			}
		}
	}
}

func TestDamageNeitherHidesTheFloorNorRemovesAReplica(t *testing.T) {
	for at := range 3 * format.RecordBytes {
		b := format.AppendFloor(wal.Registration{Replica: 1}.AppendTo(nil), 9)
		b[at] ^= 1
		records, floor, err := format.ParseRegisterWithFloor(b)
		if err == nil && (floor != 9 || len(records) != 1) || err != nil && floor != 0 {
			t.Errorf("damage at byte %d: records %v, floor %d, error %v", at, records, floor, err)
		}
	}
}
