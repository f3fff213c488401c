package partitions

import (
	"errors"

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

// End returns the offset below which a read with this isolation may return records.
func (i Isolation) End(highWatermark id.Offset, w Withheld) id.Offset {
	if i == ReadUncommitted {
		return highWatermark
	}
	return w.StableOffset(highWatermark)
}
