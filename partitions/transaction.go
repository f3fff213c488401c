package partitions

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
)

// TransactionNumber identifies one transaction of a producer: it is the offset of the command that
// opened the transaction in its coordinator's log. Later transactions have higher numbers, and 0
// means none.
type TransactionNumber int64

// Errors of transactional writes. The batch or the offsets were not written.
var (
	// ErrTransactionState means that the request does not fit the state of the producer's
	// transaction: none is open, it has ended, or it does not include the partition.
	ErrTransactionState = errors.New("partitions: invalid transaction state")
	// ErrTransactionBusy means that the previous transaction is still ending. Retry the request.
	ErrTransactionBusy = errors.New("partitions: the previous transaction is still ending")
	// ErrProducerMismatch means that the producer id does not belong to the transactional id.
	ErrProducerMismatch = errors.New("partitions: the producer id does not belong to the transactional id")
	// ErrTooManyTransactions means that a limit on transactions or transactional ids was reached.
	ErrTooManyTransactions = errors.New("partitions: too many transactions")
)

// Transactional names the transaction of a write. The zero value is a write outside transactions.
type Transactional struct {
	ID string
	// Add adds the partition to the transaction, and opens one if necessary (Kafka's v2). Without
	// it, the client must have added the partition before (v1).
	Add bool
}

// Enlist is the request that a partition's leader sends to a transaction's coordinator before the
// transaction's first write to the partition.
type Enlist struct {
	Request Request
	Transactional
	Producer id.Producer
	Epoch    int16
}

// EnlistAnswer is the outcome of an Enlist.
type EnlistAnswer struct {
	Request Request
	Err     error
	Number  TransactionNumber
}

// Marker asks a partition's leader to end one transaction. It is idempotent, and is never rejected
// because of its epoch.
type Marker struct {
	Request  Request
	Producer id.Producer
	// Epoch is the producer's epoch after the transaction. Lower epochs are fenced from then on.
	Epoch           int16
	Number          TransactionNumber
	Commit          bool
	CoordinatorTerm id.Term // stored as Kafka's coordinator epoch; it fences nothing
}

// MarkerAnswer is the outcome of a Marker. Err is nil once the marker is applied.
type MarkerAnswer struct {
	Request Request
	Err     error
}

// OpenTransaction is a transaction that has written to a partition and has no marker there yet.
type OpenTransaction struct {
	ID       string
	Producer id.Producer
	Epoch    int16
	Number   TransactionNumber
	First    id.Offset    // no record of the transaction is below this offset
	Started  id.Timestamp // when it first wrote to the partition
}

// Isolation selects which records a read returns.
type Isolation uint8

const (
	// ReadCommitted reads up to the stable offset, and omits the batches of aborted transactions.
	// Markers are returned.
	ReadCommitted Isolation = iota
	// ReadUncommitted reads all batches up to the high watermark.
	ReadUncommitted
)

// Withheld locates the ends of a partition for ReadCommitted, as distances below the high
// watermark. The zero value describes a partition without transactions.
//
// Invariant: 0 ≤ Unstable ≤ Unreadable ≤ high watermark - log start.
type Withheld struct {
	Unstable   id.Offset
	Unreadable id.Offset
}

// StableOffset returns the first offset of the oldest open transaction, or the high watermark.
func (w Withheld) StableOffset(highWatermark id.Offset) id.Offset { return highWatermark - w.Unstable }

// ReadableEnd returns the offset after the last committed record below the stable offset. Only
// markers and aborted records lie between the two.
func (w Withheld) ReadableEnd(highWatermark id.Offset) id.Offset { return highWatermark - w.Unreadable }

// This file has the Replica's API for transactions. The logic is in transactionWriter.

// Enlisted takes the response to an Enlist from an Outbox, and proposes or rejects the batches that
// waited for it. It ignores a response that arrives after EnlistTimeout or in another term.
//
// ErrFencedProducer, ErrProducerMismatch, ErrTransactionState, ErrTransactionBusy and
// ErrTooManyTransactions are passed on to the producer. Any other error becomes ErrThrottled: the
// batch is not written, and the producer retries it here.
func (r *Replica) Enlisted(a EnlistAnswer, now Moment) { r.transactions.enlisted(a, now) }

// Mark proposes a marker. The response comes through an Outbox once the marker is applied. After
// any error the coordinator must send it again.
//
// It works on a full disk. A marker is written even if its transaction wrote nothing here, because
// it fences the batches that are still in flight.
func (r *Replica) Mark(m Marker, now Moment) { r.transactions.mark(m, now) }

// mark proposes a marker, or responds with an error.
func (t *transactionWriter) mark(m Marker, now Moment) {
	w := waiter{request: m.Request, acks: AcksQuorum, marker: true}
	if err := t.proposeMarker(m, w, now); err != nil {
		t.host.respond(w, noProposal, err, nil)
	}
}

func (t *transactionWriter) proposeMarker(m Marker, w waiter, now Moment) error {
	if err := t.host.serving(); err != nil {
		return err
	}
	if m.Producer <= 0 || m.Epoch < 0 || m.Number <= 0 || t.stateMachine != nil {
		return fmt.Errorf("invalid marker for %v: producer %d, epoch %d, transaction %d: %w",
			t.options.Partition, m.Producer, m.Epoch, m.Number, ErrInvalidBatch)
	}
	t.enlisting.ended(m.Producer, m.Number)
	open := t.openTransaction(m.Producer)
	ends := open.EndedBy(m.Number)
	if !ends && (m.Number <= t.lastEnded(m.Producer) || open != nil && m.Number < open.Number) {
		t.host.awaitProducer(m.Producer, w) // the first marker may still be among its proposals
		return nil
	}
	f, err := t.host.appendMarker(m, w, now)
	if err != nil {
		return err
	}
	noteMarker(&f.state, m.Epoch, m.Number)
	if ends {
		f.open = nil
	}
	return nil
}
