package replica

import (
	"time"

	"troupe/partitions"
)

// Limits of one generation of a streamTable.
const (
	maxStreams       = 4096
	streamGeneration = 10 * time.Second
)

// streamTable holds the last attempt that a leader has accepted from each stream. It is not
// replicated and ends with the term, so a batch can commit only if its predecessor does.
//
// It keeps two generations and drops the older one when the newer is full or old. Forgetting a
// stream is safe: it costs the sender one retry.
type streamTable struct {
	current, previous map[partitions.StreamID]uint64
	since             time.Duration // when current was created, as Moment.Elapsed
}

// follows reports whether a batch may be appended next.
func (t *streamTable) follows(l partitions.Link) bool {
	if l.After == 0 {
		return true
	}
	last, ok := t.current[l.Stream]
	if !ok {
		last = t.previous[l.Stream]
	}
	return last == l.After
}

// accept records that a batch is in the leader's log.
func (t *streamTable) accept(l partitions.Link, now time.Duration) {
	if l.Stream.Number == 0 {
		return
	}
	if t.current == nil || len(t.current) >= maxStreams || now-t.since >= streamGeneration {
		t.current, t.previous, t.since = map[partitions.StreamID]uint64{}, t.current, now
	}
	t.current[l.Stream] = l.Number
}
