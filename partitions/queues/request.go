package queues

import (
	"hash/fnv"
	"time"

	"troupe/partitions/id"
)

// Op is the kind of a Request. The values are sent between brokers, and never change.
type Op uint8

// The operations.
const (
	// OpAcquire applies Acks, and then locks up to MaxRecords records. It waits for the first record
	// until Until. Unless it has to wait or read, both steps share one write.
	OpAcquire Op = 1
	// OpAwait applies Acks, and then waits as OpAcquire does, but only sets Answer.Ready and locks
	// nothing. A partition wakes only as many of these requests as it has records for, by their
	// MaxRecords. It wakes further ones if no OpAcquire follows within PromiseTime.
	OpAwait Op = 2
	// OpAcknowledge applies Acks.
	OpAcknowledge Op = 3
	// OpReleaseAll applies Acks, and then releases the locks of Holder without a delay. The deliveries
	// count. If Holder.Session is 0, it releases those of all the member's sessions.
	OpReleaseAll Op = 4
	// OpDescribe returns Answer.Status.
	OpDescribe Op = 5
	// OpStart is OpReset for a queue that has not started in the partition. Otherwise it does nothing.
	OpStart Op = 6
	// OpReset continues the queue at Offset, which is clamped to the log's bounds. Below it, only Spans,
	// Zones and the dead records are unfinished. Kept records there stay, unless the partition is a mirror,
	// and Request.Kept joins them. It fails with ErrInUse while records are locked.
	OpReset Op = 7
	// OpRedrive makes the finished, kept and dead records among Spans available, with a delivery count of 0.
	// It ignores offsets below the log start, and fails with ErrLimit above MaxUnfinished.
	OpRedrive Op = 8
	// OpListKept returns the first MaxRecords kept records among Spans, and at most MaxListedKept. It needs
	// feature level 31.
	OpListKept Op = 9
	// OpDiscardKept finishes the kept records among Spans. It needs feature level 31.
	OpDiscardKept Op = 10
)

// PromiseTime is how long records are set aside for an OpAwait that was woken.
const PromiseTime = 50 * time.Millisecond

// End as Request.Offset is the partition's end: the stable offset with Config.ReadCommitted, and
// otherwise the high watermark.
const End id.Offset = -1

// Request is a request to a partition's leader about one queue.
type Request struct {
	Op    Op
	Queue ID
	// Holder is set by members of a Kafka share group, and zero for native workers.
	Holder Holder
	// Acks are in ascending order of offsets. They overlap only if their Locks differ.
	Acks []Ack

	// MaxRecords and MaxBytes bound what is locked. The first batch may exceed MaxBytes.
	MaxRecords, MaxBytes int32
	// MinBytes prolongs a wait until the batches of the available records have that size, or MaxRecords
	// are available. At Until, the request gets what there is.
	MinBytes int32
	// WholeBatches locks the rest of the last batch too, even above MaxRecords and Config.MaxLocks.
	// It is Kafka's acquire mode 0. It does not apply below Bounds.Compacted.
	WholeBatches bool
	// Until is the monotonic time at which a wait for records ends. If it has passed, the request
	// still gets the records that must first be read from disk.
	Until time.Duration

	Offset id.Offset
	Spans  []Span // ascending and disjoint
	// Detail makes OpDescribe fill Status.Unfinished, Status.Delays, Status.KeptSpans and ScheduleStatus.Zones.
	Detail bool
	// Zones are those that an OpReset restores.
	Zones []Zone
	// Kept has the kept records that an OpReset restores, ordered as Spans are. It needs feature level 31.
	Kept []Span
	// Delays are those of the Spans that an OpReset delays, ordered as they are. It needs feature level 31.
	Delays []Delay
}

// Holder identifies a member of a Kafka share group. Kafka's protocol has no lock numbers, so for a
// member these rules apply:
//   - An Ack without a Lock applies to whichever lock the member holds on the records.
//   - The Acks of a request succeed or fail together, and offsets below Status.Start are ignored.
//   - OpAcquire and OpAwait release the locks that the member took in other sessions, because
//     clients discard their pending acknowledgements with a session.
//   - Records that fail repeatedly are delivered in ever smaller groups, to isolate the bad one.
type Holder struct {
	Member uint64 // see MemberHash
	// Session identifies the member's share session in the cluster, across restarts of brokers.
	Session uint64
}

// MemberHash returns Holder.Member for a member ID. It is never 0. It is stored, and cannot change.
func MemberHash(member string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(member))
	return max(h.Sum64(), 1)
}

// Lock numbers the deliveries of a queue in a partition. All records of one Answer share a Lock.
type Lock uint64

// Span is the offsets from First to below Next.
type Span struct{ First, Next id.Offset }

// Len returns the number of offsets.
func (s Span) Len() int { return int(s.Next - s.First) }

// AckType is what a worker reports about a record. The values up to AckRenew are Kafka's.
type AckType uint8

// The types of acknowledgements.
const (
	// AckGap finishes an offset for which the client found no record.
	AckGap AckType = 0
	// AckAccept finishes a record.
	AckAccept AckType = 1
	// AckRelease retries a record after a delay, unless it has reached the delivery limit.
	AckRelease AckType = 2
	// AckReject fails a record permanently.
	AckReject AckType = 3
	// AckRenew restarts a lock's duration. Without Config.Renew it fails with ErrInvalid.
	AckRenew AckType = 4
	// AckReturn undoes a delivery that no worker has seen. It does not count as an attempt.
	AckReturn AckType = 5
)

// Ack acknowledges locked records. It applies to all of them or to none.
type Ack struct {
	Span
	Type AckType
	// Lock is that of the delivery. A member may leave it 0.
	Lock Lock
	// Delay replaces the back-off of an AckRelease, if it is positive.
	Delay time.Duration
	// Reason goes into the dead letter, if the acknowledgement causes one.
	Reason string
}

// Answer is the response to a Request.
type Answer struct {
	// Err is an error of this package or of package partitions. After partitions.ErrOutcomeUnknown,
	// the request may have taken effect.
	Err  error
	Term id.Term

	// Acked reports whether the Acks were decided and committed. It may be set together with Err, if
	// only the wait for records failed. AckErrs is then nil, or has an error or nil for each Ack.
	Acked   bool
	AckErrs []error

	// Acquired lists the records that were locked, in ascending order. Every offset in it has a record
	// in Batches, which are whole, immutable, in order, and not necessarily adjacent.
	Acquired []Acquired
	Batches  [][]byte
	Lock     Lock
	// LockDuration is how long the locks of this request last, whether they are new or renewed.
	LockDuration time.Duration
	// Ready estimates how many more records an OpAcquire could lock now.
	Ready int32

	// Redriven lists the offsets that an OpRedrive has made available, or that an OpDiscardKept has finished.
	Redriven []Span
	// Status is set for OpDescribe, OpStart, OpReset and OpRedrive.
	Status *Status

	// Suspect is set if Acquired is one record that may have killed earlier workers. The worker should
	// hold no other record while it runs this one. It is never set for a member.
	Suspect bool

	// Kept is the result of an OpListKept, as in State.Kept.
	Kept []Range
}

// Acquired is a span of locked records with the same delivery count, which is 1 for a first delivery.
type Acquired struct {
	Span
	Count int16
}

// Status describes a queue in a partition.
type Status struct {
	Queue ID
	// Started is false until the queue has a position. Until then only the log's bounds are set.
	Started bool
	// Start is the lowest offset that is not finished. Next is the lowest that was never admitted.
	Start, Next             id.Offset
	LogStart, HighWatermark id.Offset

	// Waiting counts the records that await delivery, including those from Next on; see queue.backlog.
	// Dead counts those whose dead letter is not written yet.
	Waiting, Locked, Delayed, Dead int64
	Totals                         Totals

	// Limit names the limit that keeps the queue from delivering more, or is empty.
	Limit string
	// Problem says why dead letters cannot be written, or is empty.
	Problem string
	// Unfinished lists the unfinished offsets below Next, if Request.Detail is set.
	Unfinished []Span
	// Schedule is nil unless the queue is scheduled or has zones. Waiting includes their due records.
	Schedule *ScheduleStatus

	// Kept counts the records in State.Kept, which are not part of the lag. KeptSpans lists them, if
	// Request.Detail is set.
	Kept      int64
	KeptSpans []Span
	// Delays lists the delayed records, if Request.Detail is set.
	Delays []Delay
}

// Lag returns the number of unfinished records, without the scheduled ones that are not due.
func (s *Status) Lag() int64 { return s.Waiting + s.Locked + s.Delayed + s.Dead }

// Totals count records since the queue started in the partition. They are part of the replicated
// state, and never decrease.
type Totals struct {
	Delivered    int64 // including redeliveries, and deliveries that were undone
	Accepted     int64
	Released     int64 // by a worker, or with its session
	Expired      int64 // locks
	Rejected     int64
	Exhausted    int64 // reached the delivery limit
	DeadLettered int64
	Trimmed      int64 // deleted from the log, or lost in a gap of known size, before they were finished
	Redriven     int64
}

// Cause is why a record is dead. The values are stored, and never change.
type Cause uint8

// The causes.
const (
	Rejected  Cause = 1
	Exhausted Cause = 2
)

// DeadRecords is a span of records that await their dead letters.
type DeadRecords struct {
	Span
	Count  int16 // deliveries
	Cause  Cause
	Reason string // from the worker; may be empty
}

// DeadLetters asks the leader's owner to write dead letters. A queue has at most one at a time
// in each Generation.
type DeadLetters struct {
	Queue   ID
	Config  *Config
	Records []DeadRecords // in ascending order
	// LogStart and Until bound what may be read from the log. A record may be gone from it.
	LogStart, Until id.Offset
	// Generation changes when a redrive revives dead records. Jobs of an earlier one may still be
	// running, and their letters must not be taken for retries of this job's.
	Generation uint64
}
