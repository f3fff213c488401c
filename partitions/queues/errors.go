package queues

import "errors"

// Errors of a request. Each means that it had no effect, except as Answer.Acked reports.
var (
	// ErrUnknown means that the queue does not exist, does not read the topic, or was deleted.
	ErrUnknown = errors.New("queues: unknown queue")
	// ErrNotStarted means that the queue has no position in the partition yet. The caller applies
	// Config.Start with an OpStart, and retries.
	ErrNotStarted = errors.New("queues: the queue has not started in this partition")
	// ErrInvalid means that a request contradicts itself or the queue's settings, or acknowledges a
	// record that was never delivered.
	ErrInvalid = errors.New("queues: invalid request")
	// ErrLockLost means that an acknowledged record is unfinished, but not locked by the sender.
	ErrLockLost = errors.New("queues: the lock on the record was lost")
	// ErrFinished means that an acknowledged record is already finished, or awaits its dead letter.
	// An earlier attempt of the same acknowledgement may have caused that.
	ErrFinished = errors.New("queues: the record is already finished")
	// ErrInUse means that a queue cannot be reset or deleted, because workers hold records.
	ErrInUse = errors.New("queues: the queue is in use")
	// ErrLimit means that a request would exceed a limit, which the message names.
	ErrLimit = errors.New("queues: limit exceeded")
)

// RedriveRefused is in the text of an ErrLimit that ends when workers finish records. Clients get only
// the code and the text, so it must not change.
const RedriveRefused = "cannot redrive"
