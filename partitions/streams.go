package partitions

import (
	"fmt"
	"time"

	"troupe/partitions/id"
)

// StreamID identifies a client connection in the cluster. The zero value means no stream.
type StreamID struct {
	// Node and Incarnation identify the process that forwarded the batch. They are 0 for a client
	// of this broker.
	Node        id.Node
	Incarnation uint64
	// Number is unique within that process and never 0.
	Number uint64
}

// Link chains a batch to the previous one of its connection. A connection can then have many
// batches in flight without sequence numbers: if one is rejected or lost, so are the later ones.
type Link struct {
	Stream StreamID
	// Number identifies this attempt to append the batch within the stream. It is never 0.
	Number uint64
	// After is the Number of the attempt that this leader must have accepted last from the stream,
	// in its current term. It is 0 if the batch depends on no other.
	After uint64
}

// ErrPredecessor rejects a batch whose Link.After does not hold. The sender retries once it knows
// the outcome of the earlier batch.
var ErrPredecessor = fmt.Errorf("the previous batch on this connection was not appended: %w", ErrThrottled)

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
	current, previous map[StreamID]uint64
	since             time.Duration // when current was created, as Moment.Elapsed
}

// follows reports whether a batch may be appended next.
func (t *streamTable) follows(l Link) bool {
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
func (t *streamTable) accept(l Link, now time.Duration) {
	if l.Stream.Number == 0 {
		return
	}
	if t.current == nil || len(t.current) >= maxStreams || now-t.since >= streamGeneration {
		t.current, t.previous, t.since = map[StreamID]uint64{}, t.current, now
	}
	t.current[l.Stream] = l.Number
}
