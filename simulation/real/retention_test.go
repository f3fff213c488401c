package real

import (
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// TestRetentionIsChecked writes a record per second for 200 seconds, and then reads a range of them.
func TestRetentionIsChecked(t *testing.T) {
	const end = 200
	for _, test := range []struct {
		name               string
		bySize             bool
		start, from, until id.Offset
		want               string
	}{
		{"expired", false, 191, 191, end, ""},
		{"one record too young", false, 192, 192, end, "deleted-early"},
		{"over the size", true, 72, 72, end, ""},
		{"one record too few", true, 73, 73, end, "deleted-early"},
		{"the first retained record is lost", true, 50, 51, end, "lost-write"},
		{"the last record is lost", false, 50, 50, end - 1, "unseen"},
	} {
		poll := &oracle.Poll{Invoked: end * time.Second, Completed: end * time.Second,
			Offset: test.from, LogStart: test.start, HighWatermark: end}
		h := oracle.History{Polls: []*oracle.Poll{poll}}
		for offset := range id.Offset(end) {
			at, value := time.Duration(offset)*time.Second, oracle.Value(offset)
			h.Sends = append(h.Sends, &oracle.Send{Values: []oracle.Value{value}, Base: offset,
				Invoked: at, Completed: at, Outcome: oracle.OutcomeAcknowledged})
			if offset >= test.from && offset < test.until {
				poll.Records = append(poll.Records, oracle.Seen{Offset: offset, Value: value})
			}
		}
		got, topic := "", retentionTopic{bySize: test.bySize, complete: true}
		if v := topic.check(h); v != nil {
			got = v.Invariant
		}
		if got != test.want {
			t.Errorf("%s: violation %q, want %q", test.name, got, test.want)
		}
	}
}

func TestLongRunMustDeleteAndResize(t *testing.T) {
	for _, p := range []protocol.DescribedPartition{
		{HighWatermark: 100},
		{LogStart: 50, HighWatermark: 100, Bytes: 100 * maxExpiringBatch},
		{LogStart: 9900, HighWatermark: 10_000, Bytes: 8 << 20},
	} {
		if deletesSegments(&p) {
			t.Errorf("accepted offsets %d to %d with %d bytes", p.LogStart, p.HighWatermark, p.Bytes)
		}
	}
	for _, s := range []Resizes{{}, {Joined: 2, Removed: 2}, {Joined: 2, Replicas: 9}} {
		if s.checkCoverage() == nil {
			t.Errorf("accepted %+v", s)
		}
	}
}
