package partitions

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
