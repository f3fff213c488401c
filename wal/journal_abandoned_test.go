package wal

import (
	"testing"

	"troupe/partitions/id"
	"troupe/wal/internal/offline"
)

// lastEntryIn returns the last entry that the offline tools read in a replica's directory.
func lastEntryIn(t *testing.T, path string) (last id.Index) {
	t.Helper()
	o, err := Imported.OpenReadOnly(path)
	must(t, err)
	defer o.Close()
	must(t, o.Frames(o.Replicas[0], 0, func(s offline.Stretch) (bool, error) {
		if !s.Bad {
			last = s.Index
		}
		return !s.Bad, nil
	}))
	return last
}

func TestAbandonedLogHasJournaledWrites(t *testing.T) {
	r := newJournalRig(t, 1, Options{JournalBytes: 1 << 20})
	r.commitDeferred(0, 500)
	p, replica := rigReplica(0)
	_, err := r.directory.Abandon(p, replica, 1000)
	wantErr(t, err, Imported.ErrOpen)
	must(t, r.logs[0].Discard())
	path, err := r.directory.Abandon(p, replica, 5000)
	must(t, err)
	if got, want := lastEntryIn(t, path), r.stories[0].next-1; got != want {
		t.Errorf("the log ends at entry %d, want %d", got, want)
	}
	if all, err := r.directory.Abandoned(); err != nil || len(all) != 1 || all[0].Path != path || all[0].Since != 5000 {
		t.Errorf("listed as %+v: %v", all, err)
	}
}
