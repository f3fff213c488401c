package partitions

import (
	"errors"
	"fmt"
	"strings"

	"troupe/partitions/id"
)

// Errors that a replica, its log and its broker report. "Not done" means that the request
// definitely had no effect, and is safe to retry.
var (
	// ErrNotLeader: this replica does not lead the partition. Not done.
	ErrNotLeader = errors.New("partitions: not the leader")
	// ErrStaleLeader: the response came from a leader of an older term than one already seen, so it
	// may be out of date. Not done.
	ErrStaleLeader = errors.New("partitions: stale leader")
	// ErrNotReady: the leader has not yet applied the first entry of its term, or the replica is still opening. Not done.
	ErrNotReady = errors.New("partitions: not ready")
	// ErrThrottled: the limit named in the message is reached. Wait and retry. Not done.
	ErrThrottled = errors.New("partitions: throttled")
	// ErrOutcomeUnknown: the request was proposed, and may or may not take effect.
	ErrOutcomeUnknown = errors.New("partitions: outcome unknown")
	// ErrOffsetOutOfRange: the offset lies below the log start or above the log end. See RangeError.
	ErrOffsetOutOfRange = errors.New("partitions: offset out of range")
	// ErrOffsetMismatch: the partition does not end at the offset the producer expected. See RangeError.
	ErrOffsetMismatch = errors.New("partitions: offset mismatch")
	// ErrDuplicate: the batch is already in the log, but too old for its offset to be known.
	ErrDuplicate = errors.New("partitions: duplicate batch")
	// ErrOutOfOrderSequence: a batch before this one is missing. Not done.
	ErrOutOfOrderSequence = errors.New("partitions: out of order sequence")
	// ErrUnknownProducer: the partition has no state for this producer, and the batch is not its
	// first. Not done.
	ErrUnknownProducer = errors.New("partitions: unknown producer")
	// ErrFencedProducer: a newer epoch of this producer has written. Not done.
	ErrFencedProducer = errors.New("partitions: fenced producer")
	// ErrInvalidBatch: the batch header is inconsistent. Not done.
	ErrInvalidBatch = errors.New("partitions: invalid batch")
	// ErrBatchTooLarge: the batch is larger than the topic's max.message.bytes. Not done.
	ErrBatchTooLarge = errors.New("partitions: batch too large")
	// ErrDamaged: data that was durable is corrupt. The replica is quarantined.
	ErrDamaged = errors.New("partitions: damaged")
	// ErrUnavailable: the partition is stopped or its disk is failing, and needs an operator. Not
	// done.
	ErrUnavailable = errors.New("partitions: unavailable")
	// ErrDiskFull: the disk is below its reserve. Not done.
	ErrDiskFull = errors.New("partitions: disk full")
	// ErrUnknownTopic: no such topic or partition. Not done.
	ErrUnknownTopic = errors.New("partitions: unknown topic or partition")
	// ErrTopicRecreated: the topic name now refers to a different topic than the request's ID. Not
	// done.
	ErrTopicRecreated = errors.New("partitions: topic was deleted and created again")
	// ErrPoisoned: after a failed write, a log rejects writes until it is reopened.
	ErrPoisoned = errors.New("partitions: the log rejects writes after an earlier failure")
	// ErrMisplaced: a log was opened for a replica it does not belong to.
	ErrMisplaced = errors.New("partitions: the log belongs to another replica")
	// ErrMalformed: bytes in one of this package's formats cannot be decoded.
	ErrMalformed = errors.New("partitions: malformed bytes")
	// ErrNewer: the data is intact, but has a version, type or flag that this release does not
	// support. Nothing was changed. Run the newer release.
	ErrNewer = errors.New("partitions: written by a newer version of Troupe")
	// ErrNotRecoverable: a lossy recovery is rejected, because the partition's majority may still
	// be available, or no replica is suitable.
	ErrNotRecoverable = errors.New("partitions: not recoverable")
	// ErrClosed: the log, or the replica, was closed.
	ErrClosed = errors.New("partitions: closed")
)

// RangeError is an error about an offset, with the log's bounds. It unwraps to Err.
type RangeError struct {
	Err      error // ErrOffsetOutOfRange or ErrOffsetMismatch
	Asked    id.Offset
	LogStart id.Offset
	LogEnd   id.Offset // exclusive: the high watermark for a fetch, the next offset for a produce
}

// Error names the requested offset and the log's range.
func (e *RangeError) Error() string {
	return fmt.Sprintf("%v: asked for %d, the log holds %d to %d (exclusive)", e.Err, e.Asked, e.LogStart, e.LogEnd)
}

// Unwrap returns Err.
func (e *RangeError) Unwrap() error { return e.Err }

// NotLeaderError is ErrNotLeader with a hint about the current leader.
type NotLeaderError struct {
	Leader id.Node // the leader's node, or 0 if unknown
	Term   id.Term
}

// Error names the leader.
func (e *NotLeaderError) Error() string {
	if e.Leader == 0 {
		return fmt.Sprintf("%v: no leader is known in term %d", ErrNotLeader, e.Term)
	}
	return fmt.Sprintf("%v: the current leader is broker %v (term %d)", ErrNotLeader, e.Leader, e.Term)
}

// Unwrap returns ErrNotLeader.
func (e *NotLeaderError) Unwrap() error { return ErrNotLeader }

// InvariantError is the panic value for a bug, with the two values that disagree. A replica that
// raises one is stopped and never restarted.
type InvariantError struct {
	Invariant string // which rule is broken, as a sentence
	Got, Want any
}

// Error names the invariant and both values.
func (e *InvariantError) Error() string {
	return fmt.Sprintf("partitions: broken invariant: %s: got %v, want %v", e.Invariant, e.Got, e.Want)
}

// Reason returns an error's text without the sentinel that it ends with, for a message to a user.
func Reason(err, sentinel error) string {
	return strings.TrimSuffix(err.Error(), ": "+sentinel.Error())
}

// QuarantinedPrefix starts the problem that a quarantined replica reports to other brokers.
const QuarantinedPrefix = "quarantined, read-only: "
