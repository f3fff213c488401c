package transactions

import (
	"errors"
	"time"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// Errors of this package. Requests also fail with the errors of package partitions: those of any
// write, and ErrFencedProducer, ErrProducerMismatch, ErrTransactionState, ErrTransactionBusy and
// ErrTooManyTransactions. Only after partitions.ErrOutcomeUnknown may an End have taken effect.
var (
	ErrInvalidID      = errors.New("transactions: invalid transactional id")
	ErrUnknownID      = errors.New("transactions: unknown transactional id")
	ErrInvalidTimeout = errors.New("transactions: invalid transaction timeout")
)

// MaxWait is how long the coordinator holds a request while markers are in flight. The request then
// fails with partitions.ErrTransactionBusy.
const MaxWait = 3 * time.Second

// Request is a request to the coordinator of a transactional id.
type Request interface {
	// At returns the partition whose leader serves the request.
	At() id.Partition
	// Refuse returns the request's response with an error.
	Refuse(err error) Answer
	kind() kind
	code(c *codec.Coder)
}

// Reads reports whether a request writes nothing. The host must confirm with a quorum that its
// replica still leads before it passes such a request to the coordinator.
func Reads(q Request) bool {
	switch q := q.(type) {
	case *Describe, *List:
		return true
	case *Enlist:
		return !q.Add
	}
	return false
}

// AnyNumber as End.Stamp ends the open transaction, whatever its number.
const AnyNumber partitions.TransactionNumber = -1

type (
	// Init starts a producer session: it aborts the open transaction and raises the epoch, which
	// fences earlier sessions. The response is Initialized.
	Init struct {
		ID            string
		TimeoutMillis int32
		// Writer is NoWriter for a new session. A session that recovers from an error names its own,
		// and is rejected if another producer has taken over the id. Only such an Init is idempotent.
		Writer
	}

	// Enlist adds partitions to the open transaction, and opens one if necessary. Without Add, it
	// only checks that the open transaction has the partitions. The response is Enlisted.
	Enlist struct {
		ID string
		Writer
		Partitions []id.Partition
		Add        bool
	}

	// End commits or aborts a transaction. It is idempotent. The response is Ended.
	End struct {
		ID string
		Writer
		Commit bool
		// Bump gives the producer a new epoch for its next transaction (Kafka's v2).
		Bump bool
		// Stamp applies only without Bump. It is the number in the last response for this id on the
		// client's connection, as of when the request was read, or 0. If the request could be meant for
		// an earlier transaction of its epoch, it fails with partitions.ErrTransactionBusy and
		// Ended.Number has the stamp for a retry. So a delayed request from an abandoned connection
		// cannot end the next transaction.
		Stamp partitions.TransactionNumber
		// AwaitMarkers delays the response until all markers are applied, for at most MaxWait.
		AwaitMarkers bool
	}

	// Abort aborts the open transaction for an operator, and raises the epoch. The response is Ended,
	// once the markers are applied or after MaxWait. If there is no such transaction, the error is
	// partitions.ErrTransactionState or ErrUnknownID. Then no marker with that number is due, and a
	// partition in which it is still open has an orphan.
	Abort struct {
		ID     string
		Number partitions.TransactionNumber // 0 for any
	}

	// Describe returns the state of a transactional id. The response is Described.
	Describe struct{ ID string }

	// List returns the transactional ids of one partition in order, without their partitions. The
	// response is Listed.
	List struct {
		Number int32
		States []State // empty for all
		After  string  // only ids above this one
	}
)

// Answer is the response to a Request.
type Answer interface {
	// Refused returns nil, or the reason why the request failed.
	Refused() error
	kind() kind
	code(c *codec.Coder)
}

// Outcome is part of every Answer.
type Outcome struct{ Err error }

// Refused returns Err.
func (o *Outcome) Refused() error { return o.Err }

type (
	// Initialized has the producer id and epoch of a new session.
	Initialized struct {
		Outcome
		Writer
	}
	// Enlisted has the number of the open transaction.
	Enlisted struct {
		Outcome
		Number partitions.TransactionNumber
	}
	// Ended has the writer for the next transaction, and the number of the one that ended.
	Ended struct {
		Outcome
		Writer
		Number partitions.TransactionNumber
	}
	// Described has the state of a transactional id.
	Described struct {
		Outcome
		Transaction Transaction
	}
	// Listed has one page of transactional ids. If More is set, continue after the last one.
	Listed struct {
		Outcome
		Transactions []Transaction
		More         bool
	}
)
