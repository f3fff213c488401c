package partitions

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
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
	// report that error as a success. It needs a Link, and feature level 4.
	AnySequence bool
	Restore     Restore // the zero value is an ordinary produce
	// Transaction is set if and only if the batch is transactional. It needs feature level 7.
	Transaction Transactional
	// Reserve lets a coordinator's decision use the disk's reserve. It is never sent between brokers.
	Reserve bool
	// Renamed identifies the topic's name in the catalog that resolved it. It is 0 for the first name, and
	// rises with each rename. It is never compared with a clock, and needs feature level 25.
	Renamed id.Timestamp
	// Reused rises whenever the topic takes a name that another one may have had. It is 0 for clients that
	// count sequences by topic ID, and needs feature level 26.
	Reused id.Timestamp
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
	// downloaded, and starts no download. It needs feature level 15.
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
	// start. If there is no such term it is OffsetLatest. It needs feature level 4.
	OffsetEpochEnd OffsetAt = 4
	// OffsetAppended is OffsetAtTime by the time at which a leader appended a record, whatever its
	// timestamp is. OffsetAnswer.Found does not apply to it. It needs feature level 9.
	OffsetAppended OffsetAt = 5
	// OffsetLocalStart is the first offset that is not read from the bucket: the tier end, or the log
	// start if that is higher. It needs feature level 15.
	OffsetLocalStart OffsetAt = 6
)

// OffsetAnswer is the response to ListOffsets. If a search by time finds no record (see Found),
// Offset is the high watermark, or the stable offset for ReadCommitted, and Time is -1.
//
// A leader of the first release returns the base offset and max timestamp of the record's batch.
// That response is passed on unchanged: a reader that starts there gets a few older records, and
// misses none.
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
	// above the requested one. It is 0 if unknown, as from another broker below feature level 4.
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

// Trim is a request to drop the front of the log. The log's writer calls Run in order with the
// Writes, and then Replica.Trimmed.
type Trim struct {
	Base  *Checkpoint // what the log continues from now
	Start id.Offset   // the log start as of a durable checkpoint
	End   id.Offset   // the replica's compacted end, or its tier end
	Below id.Index    // at most that checkpoint's index

	producers    int                 // Limits.Producers, so that the base evicts producers exactly as the replica did
	stateMachine func() StateMachine // Options.Fold; the base has its own state machine, which applies the dropped entries
	extended     bool                // the base may have the sections of feature level 10
	history      bool                // the base may have a History
	gaps         id.Gaps             // the replica's gaps: those in compacted segments outlive their entries

	required id.Offset  // the replica's compacted end
	tier     tier.State // as of a durable checkpoint

	compacted bool        // records below End are dropped, too
	roll      bool        // the active segment is closed first
	prepared  *Checkpoint // the new base, if Prepare has computed it
	read      int64       // bytes of payload

	terms    *raftLog  // a copy that has only the terms
	maxIndex id.Index  // Below, before the trim was limited in size
	mayWait  bool      // it may wait for a later kept state instead of replaying entries
	awaits   id.Offset // result: the NextOffset of that state, if it waits
	kept     bool      // result: the new base is a kept state
	short    bool      // result: more segments could go than that state covers
}

// Read is a fetch of batches that are too old for the tail cache. The replica's owner calls Run in
// the background, and sends Answer with Run's error.
type Read struct {
	From, Until id.Offset
	MaxBytes    int
	Answer      FetchAnswer

	aborted AbortedRanges // empty for ReadUncommitted
}

// Search is a ListOffsets by time, to be run in the background like a Read.
type Search struct {
	Time   id.Timestamp
	From   id.Offset // the log start
	Until  id.Offset
	Answer OffsetAnswer

	appended appendedSearch // only for Step
}

// Outbox is the work that a replica leaves for its owner. It may be done in any order, except that
// Writes, and responses of one kind, must stay in order. Background work reads the log on another
// goroutine, while the replica keeps running.
type Outbox struct {
	Writes     []Write
	Checkpoint *Checkpoint // to be saved after every write so far; then CheckpointSaved
	Trim       *Trim       // to be run after every write so far; then Trimmed
	// Messages are for the replica's peers. Send them at once, in order and at most once. If one
	// definitely could not be sent, call Unreachable.
	Messages []Message
	// Notices are for other brokers. Queue them before any response of this Outbox is sent, and deliver
	// them after its Messages.
	Notices  []SleepNotice
	Produced []ProduceAnswer
	Fetched  []FetchAnswer
	Offsets  []OffsetAnswer
	Deleted  []DeleteAnswer
	Reads    []Read
	Searches []Search
	Survey   *Survey // to be run in the background; then Surveyed

	Enlists []Enlist // to be sent to the coordinators; then Enlisted for each
	Marked  []MarkerAnswer

	Queued      []QueueAnswer
	QueueReads  []*QueueRead          // to be run in the background; then QueueReadDone for each
	DeadLetters []*queues.DeadLetters // to be written; then DeadLettersDone for each

	Compacted []CompactAnswer
	Plan      *CompactionPlan // to be run in the background; then Planned
	Polls     []Placed        // followers to ask for their compacted end; then Polled for each
	Pull      *Pull

	Summaries []Summary // to be saved in the log's SummaryStore, in the background

	PointReads []*PointRead // to be run in the background; then PointReadDone for each

	// Failed is set once, when the replica cannot continue, for example with ErrDamaged. All
	// pending requests have been failed, and only Status and Close are useful afterwards.
	Failed error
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
