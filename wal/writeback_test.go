package wal

import (
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

// writebacks collects the positions of the writebacks from now on.
func (r *journalRig) writebacks() *[]int64 {
	positions := new([]int64)
	r.cache.before = func(s Step) error {
		if s.Kind == StepWriteback {
			*positions = append(*positions, s.At)
		}
		return nil
	}
	return positions
}

func TestSegmentsAreWrittenBackAsTheyGrow(t *testing.T) {
	r := newJournalRig(t, 2, Options{JournalRecordBytes: 4096, JournalBytes: 1 << 20})
	positions := r.writebacks()
	for range 24 {
		r.commit(1, 1000)
	}
	if want := []int64{0, 8192, 16384}; !slices.Equal(*positions, want) || r.cache.syncs["segment"] > 0 {
		t.Errorf("written back from %v, want %v; syncs: %v", *positions, want, r.cache.syncs)
	}
	r.powerLoss().verify()
}

func TestOnlyAReplicaThatCatchesUpIsPaced(t *testing.T) {
	r := newJournalRig(t, 4, Options{JournalRecordBytes: 1000, SegmentBytes: 16 << 10})
	paced := func(i int, uncommitted id.Index, vote id.Replica) bool {
		s, positions := r.stories[i], r.writebacks()
		w := partitions.Write{Entries: s.batches(3, 4000), Changed: true}
		w.HardState = s.state(s.next - 1 - uncommitted)
		w.HardState.Vote = vote
		r.logs[i].Commit([]partitions.Write{w}, func(err error) { must(t, err) })
		return len(*positions) > 0
	}
	if got := []bool{paced(1, 0, 0), paced(1, 0, 0), paced(1, 1, 0), paced(1, 0, 0)}; !slices.Equal(got, []bool{true, true, true, false}) {
		t.Errorf("a follower that catches up with its third write: %v", got)
	}
	must(t, r.logs[1].Rest())
	if paced(1, 0, 0); !r.logs[1].isPaced() { // a write that ends its segment needs no writeback
		t.Error("a follower that was cut off is not paced")
	}
	if paced(2, 0, r.logs[2].owner) {
		t.Error("a sole voter is paced")
	}
	for range device.PacedTicks {
		r.directory.TickJournal(0)
	}
	if got := []bool{paced(3, 0, 0), paced(3, 0, 0)}; slices.Contains(got, true) {
		t.Errorf("without other commits: %v", got)
	}
	r.powerLoss().verify()
}

func TestAPacedReplicaLeavesTheJournal(t *testing.T) {
	r := newJournalRig(t, 2, Options{JournalRecordBytes: 1000})
	s, l := r.stories[1], r.logs[1]
	for _, size := range []int{100, 4000, 100, 4000} {
		w := partitions.Write{Entries: s.batches(1, size), Changed: true}
		w.HardState = s.state(s.next - 1)
		w.HardState.Vote = 0
		l.Commit([]partitions.Write{w}, func(err error) { must(t, err) })
		r.runJobs()
		if member := r.directory.journal.Membership(l.owner).Member; member != (size == 100) || member != l.mayBeReplayed() {
			t.Errorf("after %d bytes: member %v, may be replayed %v", size, member, l.mayBeReplayed())
		}
	}
	r.powerLoss().verify()
}

func TestSyncfsCanBeDisabled(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		r := newJournalRig(t, 2, Options{SyncAllFrom: 1, NoSyncAll: disabled}).powerLoss()
		r.verify()
		r.commit(1, 100<<10)
		if (r.cache.syncs["syncfs"] == 0) != disabled {
			t.Errorf("disabled: %v, syncs: %v", disabled, r.cache.syncs)
		}
	}
}

func TestDefaultSegmentSizesAreStaggered(t *testing.T) {
	r := newJournalRig(t, 16, Options{})
	sizes := []int{format.DefaultSegmentBytes * 7 / 8, format.DefaultSegmentBytes}
	for _, l := range r.logs {
		sizes = append(sizes, l.segmentBytes)
	}
	slices.Sort(sizes)
	for i, size := range sizes[1:] {
		if size-sizes[i] > 32<<10 || size > format.DefaultSegmentBytes {
			t.Fatalf("sizes: %v", sizes)
		}
	}
}
