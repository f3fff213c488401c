package oracle

import (
	"encoding/binary"
	"time"

	"troupe/partitions/id"
)

// Value is what a client writes into a record. It is unique within a run, so that every copy can be
// identified.
type Value int64

// History holds the operations of all clients. Sends, trims and commits are added when they start,
// and reads when they complete.
type History struct {
	Sends []*Send
	// Bursts group the Sends that were pipelined without idempotence.
	Bursts []*Burst
	Polls  []*Poll
	Lists  []*List
	// Searches are the lookups by timestamp.
	Searches []*Search
	Trims    []*Trim
	// For consumer groups: when each member owned a partition, the offsets that members committed,
	// and those that they fetched.
	Tenures []*Tenure
	Commits []*GroupCommit
	Offsets []*GroupOffset
	// Logs holds the committed history of each partition whose records have keys.
	Logs   map[id.Partition]*KeyedLog
	Tables []*TableRead

	forgotten Totals
}

// Outcome is what a client knows of its send.
type Outcome uint8

// The outcomes.
const (
	OutcomeUnknown      Outcome = iota // no response, or one that says that the outcome is unknown
	OutcomeAcknowledged                // the broker reported it as durable
	OutcomeFailed                      // the broker reported that it was not appended
)

// Send is one batch that a client tried to append, with all its retries.
type Send struct {
	Client    int
	Partition id.Partition
	Values    []Value
	// Quiet is set if an acknowledgement guarantees nothing: the batch was sent with acks=none, or
	// with the native acks=leader to a replicated partition.
	Quiet bool
	// Repeats is set if the log may have the batch several times, because the client retries
	// without idempotence.
	Repeats bool
	// Producer and Sequence identify an idempotent send; Producer is 0 otherwise.
	Producer id.Producer
	Sequence int32
	// Expected is the only offset at which the batch may be appended; -1: any.
	Expected  id.Offset
	Invoked   time.Duration
	Completed time.Duration // when Outcome became known
	Outcome   Outcome
	Base      id.Offset // of Values[0], if acknowledged; -1 if the broker no longer knows it
	Term      id.Term   // of the leader that acknowledged it; 0: unknown
	Tries     int
}

// Seen is one record a client read.
type Seen struct {
	Offset id.Offset
	Value  Value
	Stamp  id.Timestamp
}

// Poll is one completed fetch.
type Poll struct {
	Client    int
	Partition id.Partition
	Invoked   time.Duration
	Completed time.Duration
	// Offset is the requested offset. Records begin there unless the log starts later.
	Offset        id.Offset
	Records       []Seen
	LogStart      id.Offset
	HighWatermark id.Offset
	// Next is the offset after the last batch, if that batch is empty, and otherwise 0.
	Next id.Offset
	// Damaged is set if the partition reported damage, so that HighWatermark may not be its real
	// end.
	Damaged bool
	// Weak is set if the leader may have been deposed without knowing it.
	Weak bool
	Term id.Term // of that leader; 0: unknown
	// Anonymous is set if the response has no term, as in the Kafka protocol. The client then
	// cannot detect a deposed leader, so the offsets may be lower than in earlier responses. The same
	// applies if a follower may have responded.
	Anonymous bool
}

// List is one response with a partition's start and end offsets.
type List struct {
	Client    int // a consumer's number, or -1 minus a producer's number, because the two share no state
	Partition id.Partition
	Invoked   time.Duration
	Completed time.Duration
	Earliest  id.Offset
	Latest    id.Offset
	// Proposed is set if Latest includes uncommitted records, which a crash may remove.
	Proposed bool
	Weak     bool    // as in Poll
	Term     id.Term // as in Poll
	// Exact is set for a request for the end offset alone, which must be linearizable.
	Exact bool
}

// Search is one completed ListOffsets request for a timestamp.
type Search struct {
	Client        int
	Partition     id.Partition
	Invoked       time.Duration
	Completed     time.Duration
	At            id.Timestamp
	Offset        id.Offset
	Time          id.Timestamp // of the record found; -1: none
	HighWatermark id.Offset
	Weak          bool    // as in Poll
	Term          id.Term // as in Poll
}

// Trim is one request to delete a partition's records below an offset.
type Trim struct {
	Partition id.Partition
	Before    id.Offset
	Invoked   time.Duration
	Completed time.Duration // Never if it failed or got no response
	LogStart  id.Offset     // from the response
}

// Tenure is an interval in which a member certainly owned a partition: from the response that
// assigned it to the last heartbeat whose response confirmed it.
type Tenure struct {
	Group, Member string
	Partition     id.Partition
	From, Until   time.Duration
}

// GroupCommit is one commit of a member.
type GroupCommit struct {
	Group, Member string
	Partition     id.Partition
	Offset        id.Offset
	Invoked       time.Duration
	Completed     time.Duration // Never if it failed or got no response
}

// GroupOffset is one response with a group's committed offset.
type GroupOffset struct {
	Group     string
	Partition id.Partition
	Offset    id.Offset // protocol.NoOffset: nothing was committed
	Invoked   time.Duration
	Completed time.Duration
}

// Lag returns how long before its send a record is timestamped. It makes timestamps rise and fall
// within and between batches.
func (v Value) Lag() id.Timestamp { return id.Timestamp(v * 37 % 100) }

// Encode returns a record's value: the number, followed by filling bytes of padding.
func (v Value) Encode(filling int) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+filling), uint64(v))
	for i := range filling {
		b = append(b, byte(int(v)+i))
	}
	return b
}

// DecodeValue parses the output of Encode. ok is false for any other bytes.
func DecodeValue(b []byte) (v Value, ok bool) {
	if len(b) < 8 {
		return 0, false
	}
	v = Value(binary.BigEndian.Uint64(b))
	for i, c := range b[8:] {
		if c != byte(int(v)+i) {
			return 0, false
		}
	}
	return v, true
}
