package offline

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// plainLogs is Logs for a log without compacted segments and aborted ranges.
type plainLogs struct{ Logs }

func (plainLogs) VerifyAborted(string, *partitions.Checkpoint, id.Index) (string, error) {
	return "", nil
}

func (plainLogs) InferRequiredEnd(string, id.Replica, []string, *partitions.Checkpoint) (id.Offset, error) {
	return 0, nil
}

// writeLog writes a log with the empty entries 2 to 6, of which those up to durable were fsynced. It
// corrupts one entry, unless that is 0.
func writeLog(t *testing.T, durable, corrupt id.Index) string {
	const owner = 7
	var segment []byte
	for index := id.Index(2); index <= 6; index++ {
		segment = format.AppendEntry(segment, owner, partitions.Entry{Index: index, Term: 1, Type: partitions.EntryEmpty}, 1)
		if index == corrupt {
			segment[len(segment)-1] ^= 1
		}
	}
	initial := &partitions.Checkpoint{
		Index: 1, Term: 1, Configuration: partitions.Configuration{Voters: []id.Replica{owner}},
		Nodes: []partitions.Placed{{Replica: owner, Node: 9}},
	}
	state := partitions.HardState{Term: 1, Commit: durable}
	path := t.TempDir()
	for name, b := range map[string][]byte{
		format.SegmentName(2):    segment,
		format.CheckpointName(1): format.AppendCheckpoint(nil, owner, initial),
		format.HardStateName:     format.NewSlots(format.Slot{Sequence: 1, Replica: owner, HardState: state, Durable: durable}),
	} {
		must(t, os.WriteFile(filepath.Join(path, name), b, 0o600))
	}
	return path
}

func TestInspectTellsATornWriteFromDamage(t *testing.T) {
	for _, c := range []struct {
		durable, corrupt, last id.Index
		health                 Health
	}{
		{6, 0, 6, HealthWhole},
		{3, 4, 3, HealthTorn},
		{6, 4, 6, HealthHole},
		{6, 6, 5, HealthAmnesia},
	} {
		o, err := Open(fsys.Disk{}, plainLogs{}, writeLog(t, c.durable, c.corrupt), "", true)
		must(t, err)
		i, err := o.Inspect(o.Replicas[0])
		must(t, err)
		if i.Health() != c.health || i.Last != c.last {
			t.Errorf("%+v: the log ends at %d with %+v", c, i.Last, i.Findings)
		}
		var bad id.Index
		must(t, o.Frames(o.Replicas[0], 0, func(s Stretch) (bool, error) {
			if s.Bad {
				bad = s.Index
			}
			return true, nil
		}))
		if bad != c.corrupt {
			t.Errorf("%+v: the dump shows entry %d as corrupt", c, bad)
		}
	}
}

func TestSavedTierIsTheNewestOfAllCheckpoints(t *testing.T) {
	older, newer := tier.State{Name: tier.Name{Term: 1}, End: 10}, tier.State{Name: tier.Name{Term: 2}, End: 20}
	i := &Inspection{
		newest:      &partitions.Checkpoint{Tier: older},
		Checkpoints: []CheckpointFound{{Checkpoint: &partitions.Checkpoint{Tier: newer}}, {}},
	}
	if got := i.savedTier(); got != newer {
		t.Errorf("got %+v, want %+v", got, newer)
	}
}

// A child process has a copy of every descriptor between fork and exec.
func TestReaderUnlocksDespiteACopiedDescriptor(t *testing.T) {
	path := t.TempDir()
	must(t, os.WriteFile(filepath.Join(path, format.RegisterName), nil, 0o600))
	for _, readOnly := range []bool{false, true, false} {
		o, err := Open(fsys.Disk{}, nil, path, "a test", readOnly)
		must(t, err)
		fd, err := unix.Dup(int(o.lock.Fd()))
		must(t, err)
		t.Cleanup(func() { unix.Close(fd) })
		must(t, o.Close())
	}
}
