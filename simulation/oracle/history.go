package oracle

import (
	"encoding/binary"
	"time"

	"troupe/partitions/id"
)

// Value is what a simulated client writes into a record. It is unique in its run, so that every copy can be recognised.
type Value int64

// History has the questions and answers of all clients, in the order in which the answers came.
type History struct {
	Sends []*Send
	// Bursts group the Sends that were pipelined without idempotence.
	Bursts []*Burst
	Polls  []*Poll
	Lists  []*List
	// Searches are the questions for a time.
	Searches []*Search
	Trims    []*Trim
	// For consumer groups: which member had a partition when, the offsets that members committed, and those that they were told.
	Tenures []*Tenure
	Commits []*GroupCommit
	Offsets []*GroupOffset
	// Logs holds the committed history of each partition whose records have keys.
	Logs   map[id.Partition]*KeyedLog
	Tables []*TableRead
}

// Outcome is what a client knows of its send.
type Outcome uint8

// The outcomes.
const (
	OutcomeUnknown      Outcome = iota // no answer, or one that says so
	OutcomeAcknowledged                // the broker says that it is durable
	OutcomeFailed                      // the broker says that it was not appended
)

// Send is one batch that a client wanted to append, with all its retries.
type Send struct {
	Client    int
	Partition id.Partition
	Values    []Value
	// Quiet says that an acknowledgement promises nothing: the batch was sent with acks none, or with acks leader to one of several replicas.
	Quiet bool
	// Repeats says that the log may have the batch several times, because the client sent it again without idempotence.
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

// Poll is one answered fetch.
type Poll struct {
	Client    int
	Partition id.Partition
	Invoked   time.Duration
	Completed time.Duration
	// Offset is what the fetch asked for. Records begin there unless the log starts later.
	Offset        id.Offset
	Records       []Seen
	LogStart      id.Offset
	HighWatermark id.Offset
	// Next is the offset after the last batch, if that batch is empty, and otherwise 0.
	Next id.Offset
	// Damaged says that the partition is damaged, so that the end in the answer need not be its real one.
	Damaged bool
	// Weak says that the leader may have been deposed without knowing it.
	Weak bool
	Term id.Term // of that leader; 0: unknown
	// Anonymous says that the answer has no term, as in Kafka's protocol. The client cannot recognise a deposed leader by it, so the answer may show
	// less than earlier ones.
	Anonymous bool
}

// List is one answer that names a partition's beginning and end.
type List struct {
	Client    int // a consumer's number; for a producer -1 less its number, because the two do not share what they know
	Partition id.Partition
	Invoked   time.Duration
	Completed time.Duration
	Earliest  id.Offset
	Latest    id.Offset
	// Proposed says that Latest includes records that are not committed. A crash may take them back.
	Proposed bool
	Weak     bool    // as in Poll
	Term     id.Term // as in Poll
	// Exact says that only the end was asked for.
	Exact bool
}

// Search is one answered ListOffsets for a time.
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
	Completed time.Duration // never: refused, or not answered
	LogStart  id.Offset     // in the answer
}

// Tenure is the time in which one member certainly had a partition: from the answer that assigned it to the last heartbeat whose answer still did.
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
	Completed     time.Duration // never: refused, or not answered
}

// GroupOffset is one answer with a group's committed offset.
type GroupOffset struct {
	Group     string
	Partition id.Partition
	Offset    id.Offset // protocol.NoOffset: nothing was committed
	Invoked   time.Duration
	Completed time.Duration
}

// Lag is how much older than its sending a record's time is. Times rise and fall within a batch and between batches.
func (v Value) Lag() id.Timestamp { return id.Timestamp(v * 37 % 100) }

// Encode makes a record's value: the number, followed by so many bytes of filling.
func (v Value) Encode(filling int) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+filling), uint64(v))
	for i := range filling {
		b = append(b, byte(int(v)+i))
	}
	return b
}

// DecodeValue reads what Encode has made. ok is false for other bytes.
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
