package oracle

import (
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// QueueHistory is what the clients of one queue saw in one partition. A queue that is deleted and
// created again needs a new history. All times come from one monotonic clock.
//
// A request that changes state is recorded before it is sent, with OutcomeUnknown. Such a request may
// take effect at any later time, or never.
type QueueHistory struct {
	Name string // identifies the queue and the partition in violations

	// Records lists the partition's records in ascending order, without transaction markers.
	Records []QueueRecord
	// Settings has at least one element. Their periods overlap while a change spreads.
	Settings []*QueueSettings

	Deliveries []*Delivery
	Acks       []*QueueAck
	Releases   []*QueueRelease
	Rewinds    []*QueueRewind
	// Letters lists the dead letters that name this queue and partition, including duplicates.
	Letters []DeadLetter

	// Start is an upper bound of the offset at which the queue started.
	Start id.Offset
	// End is the queue's status after the last fault, once the workers have drained it and all its
	// dead letters were read. If it is nil, Check does not require that anything has finished.
	End *QueueEnd
	// KeepsExhausted is set if the queue has never had a dead-letter topic, and the cluster has had feature
	// level 31 since before the queue's creation.
	KeepsExhausted bool

	// WrongClocksSince is when a broker's wall clock first went wrong, or 0 if none did. From then on,
	// locks and delays may end early when the leader changes.
	WrongClocksSince time.Duration
	// WrongClocks have the same effect, but only on the locks and delays that overlap them.
	WrongClocks []*WrongClock
	// Slack is how much too early a lock or a delay may end, because timestamps are rounded.
	Slack time.Duration

	forgotten forgottenRecords
}

// QueueRecord is a record in the partition.
type QueueRecord struct {
	Offset  id.Offset
	Value   Value
	Key     string
	Keyless bool
	// Removable is set if retention or compaction may have removed the record, which finishes it.
	Removable bool
	// Hidden is set if the queue must not deliver the record: it reads only committed records, and the
	// record's transaction is open or aborted.
	Hidden bool
}

// QueueSettings are settings that a leader may have used at some time from Since to Until.
type QueueSettings struct {
	Since, Until        time.Duration // Until is Never for the newest
	LockDuration        time.Duration
	DeliveryLimit       int
	Backoff, MaxBackoff time.Duration
	KeyOrder            bool
	DeadLetters         bool
}

// Delivery is one record in a response to a worker.
type Delivery struct {
	Worker string
	Offset id.Offset
	Value  Value
	Count  int
	Lock   queues.Lock // 0 if the protocol has no lock numbers
	Term   id.Term     // 0 if unknown
	// LockDuration is the one in the response. With 0, the lock may end at any time.
	LockDuration time.Duration
	// Invoked is at or before the time when the request was sent, and Completed at or after the
	// time when the response arrived.
	Invoked, Completed time.Duration
}

// QueueAck is a worker's acknowledgement of one record, with all its retries.
type QueueAck struct {
	Worker string
	Offset id.Offset
	// Lock is that of the delivery. It is 0 for a member of a share group. A member's acknowledgement
	// applies to any lock that the member holds, and succeeds without effect below the queue's start.
	Lock  queues.Lock
	Type  queues.AckType
	Delay time.Duration // requested for an AckRelease
	// LockDuration is the one in the response to an AckRenew, or 0 if unknown.
	LockDuration       time.Duration
	Invoked, Completed time.Duration
	// Outcome is OutcomeFailed only if every attempt was rejected.
	Outcome Outcome
	// LockLost is set if the only attempt was rejected because the lock with that number had ended.
	LockLost bool
}

// QueueRelease is a period in which all locks of a member may be released, because it has changed or
// lost its session, or may have expired from its group.
type QueueRelease struct {
	Worker       string
	Since, Until time.Duration
}

// QueueRewind is a reset or a redrive.
type QueueRewind struct {
	// The records from First to below Next may become available again. With OutcomeAcknowledged, all
	// of them that were finished did.
	First, Next id.Offset
	// The records below Skip may be finished without a delivery. It is 0 for a redrive.
	Skip               id.Offset
	Invoked, Completed time.Duration
	Outcome            Outcome
	// Scheduled is set for a redrive in a queue that holds records back until they are due.
	Scheduled bool
}

// DeadLetter is a record in the dead-letter topic.
type DeadLetter struct {
	Offset id.Offset // of the original
	Count  int       // deliveries of the original
	Value  Value     // of its copy; 0 if it has none
	// Deleted is set if it says that the original was no longer in the log.
	Deleted bool
}

// QueueEnd is the last status of a queue in a partition.
type QueueEnd struct {
	Lag int64
	// Totals is nil if the protocol does not report them.
	Totals *queues.Totals
	// Kept lists the dead records that the queue keeps.
	Kept []queues.Span
}

// latest returns the last time at which a request may have taken effect.
func latest(o Outcome, completed time.Duration) time.Duration {
	if o == OutcomeUnknown {
		return Never
	}
	return completed
}

// weakestSettings returns the weakest guarantees among the settings of a period: the minimum of each
// number, and a flag only if all have it. maxLimit is the highest delivery limit.
func (h *QueueHistory) weakestSettings(from, until time.Duration) (weakest QueueSettings, maxLimit int) {
	for _, s := range h.Settings {
		if s.Until < from || s.Since > until {
			continue
		}
		if maxLimit == 0 {
			weakest = *s
		}
		weakest.LockDuration = min(weakest.LockDuration, s.LockDuration)
		weakest.DeliveryLimit, maxLimit = min(weakest.DeliveryLimit, s.DeliveryLimit), max(maxLimit, s.DeliveryLimit)
		weakest.Backoff, weakest.MaxBackoff = min(weakest.Backoff, s.Backoff), min(weakest.MaxBackoff, s.MaxBackoff)
		weakest.KeyOrder, weakest.DeadLetters = weakest.KeyOrder && s.KeyOrder, weakest.DeadLetters && s.DeadLetters
	}
	return weakest, maxLimit
}

// backoff returns the delay after the failure of a record's delivery with the given count.
func (s *QueueSettings) backoff(count int) time.Duration {
	return min(s.Backoff<<min(max(count-1, 0), 16), s.MaxBackoff)
}
