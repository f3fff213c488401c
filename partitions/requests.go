package partitions

import (
	"fmt"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Request matches a response to its request. The caller chooses it, and must not reuse it before
// the response.
type Request uint64

// Acks says how durable a batch must be before it is acknowledged.
type Acks int8

// The values are Kafka's.
const (
	// AcksNone: the batch has passed the gateway's checks. The response has no offset.
	AcksNone Acks = 0
	// AcksLeader: the batch is durable on the leader.
	AcksLeader Acks = 1
	// AcksQuorum: the batch is durable on a majority of the voters. This is the default, and the
	// only one that idempotent producers can use.
	AcksQuorum Acks = -1
)

// NoExpectation as Produce.ExpectEnd means that the batch may be appended at any offset.
const NoExpectation id.Offset = -1

// Produce is a request to append one record batch.
type Produce struct {
	Request Request
	// Batch is a whole RecordBatch v2 that passed batch.Validate. The replica copies it before it returns.
	Batch     []byte
	Acks      Acks
	ExpectEnd id.Offset // append only if the partition ends here; NoExpectation otherwise
	Link      Link      // the zero value links the batch to no other
	// AnySequence lets a producer that the partition does not know start at any sequence, as in
	// Kafka. ErrDuplicate then proves nothing about its older batches, so the caller must not
	// report that error as a success. It needs a Link.
	AnySequence bool
	Restore     Restore // the zero value is an ordinary produce
	// Transaction is set if and only if the batch is transactional.
	Transaction Transactional
	// Reserve lets a coordinator's decision use the disk's reserve. It is never sent between brokers.
	Reserve bool
	// Renamed identifies the topic's name in the catalog that resolved it. It is 0 for the first name, and
	// rises with each rename. It is never compared with a clock.
	Renamed id.Timestamp
	// Reused rises whenever the topic takes a name that another one may have had. It is 0 for clients that
	// count sequences by topic ID.
	Reused id.Timestamp
	// Placement is that of the topic in the catalog by which the batch's keys were checked.
	Placement batch.Placement
}

// ProduceAnswer is the outcome of a Produce.
type ProduceAnswer struct {
	Request       Request
	Err           error // nil, or a sentinel of this package, wrapped
	Base          id.Offset
	AppendTime    id.Timestamp // -1 when the topic keeps the producers' times
	LogStart      id.Offset
	HighWatermark id.Offset
	Term          id.Term
	Duplicate     bool // an earlier attempt has appended the batch, at Base
	Result        any  // the result of StateMachine.Apply; nil for ordinary partitions
	// Taken is the Moment.Elapsed at which the leader received the request, or 0 if the leader is
	// on another broker.
	Taken time.Duration
}

// Fetch is a request for committed batches from an offset on.
type Fetch struct {
	Request  Request
	Offset   id.Offset
	MaxBytes int // the first batch is returned whole, however large
	// Until is the monotonic time at which a fetch without records stops waiting. If it has passed,
	// the fetch does not wait.
	Until     time.Duration
	Isolation Isolation
	// Follower lets a follower serve the fetch. It is never sent between brokers.
	Follower bool
	// CachedOnly makes a fetch of tiered records return nothing at once if they would have to be
	// downloaded, and starts no download.
	CachedOnly bool
}

// FetchAnswer is the response to a Fetch. It has batches or an error. It has neither if the wait
// timed out or tiered records are not downloaded yet, and both only if Verified is set.
type FetchAnswer struct {
	Request Request
	Err     error
	// Verified is set if Err (ErrDamaged) only signals that the replica is quarantined. The rest of
	// the response is intact and committed, but the replica cannot be trusted for later offsets.
	Verified bool
	// Follower is set if a follower responded. Its bounds may trail the leader's by ReadLease, so
	// its high watermark may be below the requested offset.
	Follower bool
	// Batches are whole RecordBatch v2, in order. The first may start below the requested offset.
	// They are immutable.
	Batches [][]byte
	// Lease holds the memory of Batches, or is nil. It belongs to the receiver of the response.
	Lease Lease
	// Skip is the offset to continue from if there are no batches because a recorded gap extends
	// from the requested offset to there. Otherwise it is 0.
	Skip          id.Offset
	LogStart      id.Offset
	HighWatermark id.Offset
	Withheld      Withheld
	Term          id.Term
}

// ListOffsets is a request for one offset of the partition.
type ListOffsets struct {
	Request Request
	At      OffsetAt
	Time    id.Timestamp // for OffsetAtTime and OffsetAppended
	Epoch   id.Term      // for OffsetEpochEnd
	// Isolation bounds OffsetAtTime. OffsetLatest always returns the high watermark, with Withheld.
	Isolation Isolation
}

// OffsetAt selects the offset that ListOffsets returns.
type OffsetAt uint8

// The offsets that can be requested.
const (
	OffsetEarliest OffsetAt = 1 // the log start
	OffsetLatest   OffsetAt = 2 // the high watermark, confirmed with a quorum (ReadIndex)
	OffsetAtTime   OffsetAt = 3 // the first record at or after a time, or else the end of ListOffsets.Isolation
	// OffsetEpochEnd is where the first term above ListOffsets.Epoch begins, but at least the log
	// start. If there is no such term it is OffsetLatest.
	OffsetEpochEnd OffsetAt = 4
	// OffsetAppended is OffsetAtTime by the time at which a leader appended a record, whatever its
	// timestamp is. OffsetAnswer.Found does not apply to it.
	OffsetAppended OffsetAt = 5
	// OffsetLocalStart is the first offset that is not read from the bucket: the tier end, or the log
	// start if that is higher.
	OffsetLocalStart OffsetAt = 6
)

// OffsetAnswer is the response to ListOffsets. If a search by time finds no record (see Found),
// Offset is the high watermark, or the stable offset for ReadCommitted, and Time is -1.
type OffsetAnswer struct {
	Request       Request
	Err           error
	Verified      bool // as in FetchAnswer
	Offset        id.Offset
	Time          id.Timestamp // of the record found by time; -1 otherwise
	LogStart      id.Offset
	HighWatermark id.Offset
	Withheld      Withheld
	Term          id.Term
	// Epoch is the term of the record at Offset, or for OffsetEpochEnd the newest term that is not
	// above the requested one. It is 0 if unknown.
	Epoch id.Term
}

// Found reports whether a search by time found a record. It is false for other queries. The
// requested time is never negative.
func (a OffsetAnswer) Found() bool { return (a.Err == nil || a.Verified) && a.Time >= 0 }

// DeleteRecords is a request to raise the log start. Records below it are no longer served, and
// disk space is freed as whole segments fall below it.
type DeleteRecords struct {
	Request Request   // 0 if no response is expected
	Before  id.Offset // the new log start, at most the high watermark; or EverythingSoFar
}

// EverythingSoFar as DeleteRecords.Before deletes every record below the high watermark.
const EverythingSoFar id.Offset = -1

// DeleteAnswer is the response to DeleteRecords. It is sent once the new log start is applied.
type DeleteAnswer struct {
	Request       Request
	Err           error // a RangeError, ErrNotLeader, ErrNotReady, ErrOutcomeUnknown, ErrDamaged
	LogStart      id.Offset
	HighWatermark id.Offset
	Term          id.Term
}

// Settings are the topic settings that apply to each partition. They can change at any time.
type Settings struct {
	MaxBatchBytes int  // max.message.bytes
	AppendTime    bool // message.timestamp.type = LogAppendTime: the leader stamps each batch
	Retention     Retention
	Compaction    CompactionSettings
	Writers       Writers
	Tiering       TierSettings
	SegmentMillis int64 // segment.ms, or 0 for its default
	// Keys is enforced if the topic has an index by key.
	Keys batch.Placement

	// The gateway applies the rest, because a replica does not decode records.

	// With BoundAhead, a record's timestamp may be at most MostAhead milliseconds ahead of the broker's
	// clock (message.timestamp.after.max.ms), and with BoundBehind at most MostBehind behind it
	// (message.timestamp.before.max.ms).
	BoundAhead, BoundBehind bool
	MostAhead, MostBehind   int64
	// With Recompress, batches are stored with Compression (compression.type and the codec's level).
	Recompress  bool
	Compression batch.Compression
	// MaxRecordBytes bounds each record of a compressed batch (max.decompressed.message.bytes), unless it is 0.
	MaxRecordBytes int
	// RequireKey rejects new records without a key. It is set for compacted topics, even while a
	// restore suspends their compaction.
	RequireKey bool
}

// StateMachine is the state machine of an internal partition: a pure function of the partition's records.
type StateMachine interface {
	// Apply applies one committed batch (a whole RecordBatch v2), and returns the result for the
	// proposer. It must not keep the bytes. An unreadable record, or one whose precondition fails,
	// changes nothing and is not a failure. Only for a record from a newer release does it return
	// an error, which unwraps to ErrNewer. It must then have changed nothing, and the replica
	// stops.
	Apply(base id.Offset, batch []byte) any
	// Snapshot encodes the whole state; equal states have equal encodings.
	Snapshot() []byte
	// Restore replaces the state with a snapshot. It returns ErrNewer if only a newer release can
	// read that.
	Restore([]byte) error
}

// Restore marks a Produce as part of a restore.
type Restore struct {
	// Next is the offset that follows the batch or gap. It is 0 in an ordinary produce.
	Next id.Offset
}

// Writers selects the produces that a partition accepts. The gateway checks this too, but its catalog
// can be older or newer than the leader's. Because the leader checks both kinds of produce against
// one value, it never accepts a restored one after a client's.
type Writers uint8

// The values of Writers.
const (
	AnyWriter   Writers = iota // the topic is not a mirror
	MirrorOnly                 // a mirror before its cut-over accepts only restored produces
	ClientsOnly                // a mirror after its cut-over rejects them
)

// ErrMirrored is the error for a client's write to a mirror before its cut-over. It wraps
// ErrNotReady, so a producer that is started early retries.
var ErrMirrored = fmt.Errorf("the topic is a read-only mirror until `troupe migrate cutover`: %w", ErrNotReady)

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
