package real

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

func TestKeyedHistory(t *testing.T) {
	// The log is 0:a 1:b 2:a 3:delete b 4:c. Write 5 failed. Write 6 deletes c, with unknown outcome.
	writes := []keyedWrite{
		{Key: 0}, {Key: 1}, {Key: 0}, {Key: 1, Tombstone: true}, {Key: 2}, {Key: 3}, {Key: 2, Tombstone: true}, {Key: 4},
	}
	const failed, unknown, last = 5, 6, 7 // The last write is at offset 7.
	for _, test := range []struct {
		name   string
		read   []int
		slow   bool
		change func(*client.Fetched)
		want   string
		purged int
	}{
		{name: "before compaction", read: []int{0, 1, 2, 3, 4, last}},
		{name: "an earlier end", read: []int{0, 1}},
		{name: "compacted", read: []int{2, 3, 4, last}},
		{name: "purged", read: []int{2, 4, last}, purged: 1},
		{name: "the unknown tombstone is read", read: []int{2, 3, unknown, last}},
		{name: "the unknown tombstone is purged", read: []int{2, 3, last}},
		{name: "a slow reader misses a tombstone", read: []int{1, 2, 4, last}, slow: true},
		{name: "a deleted key reappears", read: []int{1, 2, 4, last}, want: "compacted-deleted-key"},
		{name: "a key is lost", read: []int{3, 4, last}, want: "compacted-lost-write"},
		{name: "an old value wins", read: []int{0, 3, 4, last}, slow: true, want: "compacted-lost-write"},
		{name: "a failed write", read: []int{2, 3, 4, failed}, want: "compacted-failed-write"},
		{name: "out of order", read: []int{3, 2, 4}, want: "compacted-order"},
		{name: "renumbered", read: []int{2, 3}, want: "compacted-misplaced",
			change: func(f *client.Fetched) { f.Records[1].Offset = 9 }},
		{name: "two writes at one offset", read: []int{2, unknown}, want: "compacted-misplaced",
			change: func(f *client.Fetched) { f.Records[1].Offset = 4 }},
		{name: "a tombstone becomes an empty value", read: []int{2, 3}, want: "damage-served",
			change: func(f *client.Fetched) { f.Records[1].Value = []byte{} }},
		{name: "headers are dropped", read: []int{2, 3}, want: "damage-served",
			change: func(f *client.Fetched) { f.Records[0].Headers = nil }},
		{name: "a gap", read: []int{2, 3}, want: "compacted-gap",
			change: func(f *client.Fetched) { f.Gaps = []client.Gap{{First: 0, Next: 2}} }},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := ""
			h := newKeyedHistory(func(invariant, _ string) { got = cmp.Or(got, invariant) })
			for n, w := range writes {
				switch w := h.begin(w); n {
				case failed:
					h.complete(w, oracle.OutcomeFailed, client.NoOffset)
				case unknown:
					h.complete(w, oracle.OutcomeUnknown, client.NoOffset)
				default:
					h.complete(w, oracle.OutcomeAcknowledged, id.Offset(n))
				}
			}
			var f client.Fetched
			for _, n := range test.read {
				r := h.writes[n].record()
				r.Offset = id.Offset(n)
				f.Records = append(f.Records, *r)
			}
			if test.change != nil {
				test.change(&f)
			}
			s := newTableScan(0, 0)
			if test.slow {
				s.Ended = deleteRetention
			}
			h.read(s, &f)
			h.finish(s)
			var report Compaction
			h.checkTables(&report)
			if got != test.want || got == "" && report.Purged != test.purged {
				t.Errorf("violation %q and %d purged, want %q and %d", got, report.Purged, test.want, test.purged)
			}
			if err := h.checkEnd(s); test.want == "" && (err == nil) != (s.Next == last+1) {
				t.Errorf("checkEnd() = %v for a scan to offset %d", err, s.Next)
			}
		})
	}
}

func TestRunWithoutCompactionFails(t *testing.T) {
	for _, test := range []struct {
		report Compaction
		length time.Duration
		fails  bool
	}{
		{Compaction{Acknowledged: 9, Remaining: 5, Passes: 1, Purged: 1}, time.Minute, false},
		{Compaction{Acknowledged: 9, Remaining: 5, Passes: 1}, time.Second, false},
		{Compaction{Acknowledged: 9, Remaining: 5, Passes: 1}, time.Minute, true},
		{Compaction{Acknowledged: 9, Remaining: 5, Purged: 1}, time.Minute, true},
		{Compaction{Acknowledged: 9, Remaining: 9, Passes: 1, Purged: 1}, time.Minute, true},
	} {
		if err := test.report.checkCoverage(test.length); errors.Is(err, errNotCompacted) != test.fails {
			t.Errorf("%+v after %v: checkCoverage() = %v", test.report, test.length, err)
		}
	}
}
