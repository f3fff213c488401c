package replica

import (
	"fmt"

	"troupe/partitions"
)

// This file has the Replica's API for transactions. The logic is in transactionWriter.

// Enlisted takes the response to an Enlist from an Outbox, and proposes or rejects the batches that
// waited for it. It ignores a response that arrives after EnlistTimeout or in another term.
//
// ErrFencedProducer, ErrProducerMismatch, ErrTransactionState, ErrTransactionBusy and
// ErrTooManyTransactions are passed on to the producer. Any other error becomes ErrThrottled: the
// batch is not written, and the producer retries it here.
func (r *Replica) Enlisted(a partitions.EnlistAnswer, now partitions.Moment) {
	r.transactions.enlisted(a, now)
}

// Mark proposes a marker. The response comes through an Outbox once the marker is applied. After
// any error the coordinator must send it again.
//
// It works on a full disk. A marker is written even if its transaction wrote nothing here, because
// it fences the batches that are still in flight.
func (r *Replica) Mark(m partitions.Marker, now partitions.Moment) { r.transactions.mark(m, now) }

// mark proposes a marker, or responds with an error.
func (t *transactionWriter) mark(m partitions.Marker, now partitions.Moment) {
	w := waiter{request: m.Request, acks: partitions.AcksQuorum, marker: true}
	if err := t.proposeMarker(m, w, now); err != nil {
		t.host.respond(w, noProposal, err, nil)
	}
}

func (t *transactionWriter) proposeMarker(m partitions.Marker, w waiter, now partitions.Moment) error {
	if err := t.host.serving(); err != nil {
		return err
	}
	if m.Producer <= 0 || m.Epoch < 0 || m.Number <= 0 || t.stateMachine != nil {
		return fmt.Errorf("invalid marker for %v: producer %d, epoch %d, transaction %d: %w",
			t.options.Partition, m.Producer, m.Epoch, m.Number, partitions.ErrInvalidBatch)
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
