package wal

import (
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

func TestSegmentMillisBoundsASegment(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	s := r.stories[1]
	commit := func(times ...id.Timestamp) {
		w := partitions.Write{Entries: s.batches(len(times), 100), Changed: true, SegmentMillis: 100}
		w.HardState = s.state(s.next - 1)
		for i, at := range times {
			w.Entries[i].AppendTime = at
		}
		writes, done := []partitions.Write{w}, func(err error) { must(t, err) }
		if !r.logs[1].TryCommit(writes, done) {
			r.logs[1].Commit(writes, done)
		}
		r.runJobs()
	}
	commit(1000)
	commit(1100)
	commit(1101)
	commit(1150, 1300, 1301, 1500)
	r = r.powerLoss()
	r.verify()
	commit(1600)
	must(t, r.logs[1].Rest())
	commit(1601)
	commit(900) // a clock was corrected
	r.powerLoss().verify()

	var got []id.Timestamp
	for _, first := range fsys.SegmentsIn(r.logs[1].directory) {
		got = append(got, s.entries[first-bornAt-1].AppendTime)
	}
	if want := []id.Timestamp{1000, 1101, 1300, 1500, 1601, 900}; !slices.Equal(got, want) {
		t.Errorf("segments begin at the times %v, want %v", got, want)
	}
}
