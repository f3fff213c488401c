package oracle

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

// keyedHistory has four acknowledged records: a=1, b=2, a tombstone for a, and b=4. Compaction
// removed the first two at second 5.
func keyedHistory() *History {
	p := id.Partition{Topic: 16}
	return &History{
		Sends: []*Send{{Partition: p, Values: []Value{1, 2, 3, 4}, Outcome: OutcomeAcknowledged, Completed: time.Second}},
		Logs: map[id.Partition]*KeyedLog{p: {Records: []Record{
			{Offset: 0, Value: 1, Key: "a", Removed: 5 * time.Second},
			{Offset: 1, Value: 2, Key: "b", Removed: 5 * time.Second},
			{Offset: 2, Value: 3, Key: "a", Tombstone: true, Removed: Never},
			{Offset: 3, Value: 4, Key: "b", Removed: Never},
		}}},
	}
}

func TestCompactedHistories(t *testing.T) {
	p := id.Partition{Topic: 16}
	poll := func(at time.Duration, records ...Seen) func(*History) {
		return func(h *History) {
			h.Polls = append(h.Polls, &Poll{Partition: p, Invoked: at, Completed: at, Records: records, HighWatermark: 4})
		}
	}
	compacted := poll(6*time.Second, Seen{Offset: 2, Value: 3}, Seen{Offset: 3, Value: 4})
	table := func(values ...Value) func(*History) {
		return func(h *History) {
			compacted(h)
			h.Tables = append(h.Tables, &TableRead{Partition: p, End: 4, Values: values})
		}
	}
	for _, c := range []struct {
		name   string
		change func(*History)
		want   string
	}{
		{"compacted read", compacted, ""},
		{"skip before the pass", poll(4*time.Second, Seen{Offset: 2, Value: 3}), "poll-skip"},
		{"skip of a live record", poll(6*time.Second, Seen{Offset: 3, Value: 4}), "poll-skip"},
		{"skip without keys", func(h *History) { compacted(h); h.Logs = nil }, "poll-skip"},
		{"empty batch over a live record", func(h *History) { poll(6 * time.Second)(h); h.Polls[0].Next = 3 }, "poll-skip"},
		{"live record never read", poll(6*time.Second, Seen{Offset: 2, Value: 3}), "unseen"},
		{"record at another offset", poll(6*time.Second, Seen{Offset: 2, Value: 1}), "inconsistent-offsets"},
		{"table of all records", table(1, 2, 3, 4), ""},
		{"table without a deleted key", table(4), ""},
		{"table without a tombstone", table(1, 4), "key-resurrected"},
		{"table with an old value", table(2, 3), "key-missing"},
	} {
		h := keyedHistory()
		c.change(h)
		got := ""
		if v := New(h, nil).Judge(true); v != nil {
			got = v.Invariant
		}
		if got != c.want {
			t.Errorf("%s: got violation %q, want %q", c.name, got, c.want)
		}
	}
}
