package replica

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// transactionWriter is the leader's side of transactions. It decides whether a producer's batch or
// marker may enter the log, and holds batches until the coordinator has confirmed their transaction.
// The replicated state is in transactionTable.
type transactionWriter struct {
	*replicaState
	host transactionHost

	// These fields are zero unless the replica is a ready leader.
	enlisting enlisting
	begins    int // pending proposals with an EntryBegin
}

// transactionHost is what a transactionWriter needs its replica to do. A pointer that is passed to an
// interface method escapes to the heap, so no method takes one.
type transactionHost interface {
	serving() error
	producer(p id.Producer) *partitions.ProducerState
	inFlight(p id.Producer) *inFlight
	Produce(p partitions.Produce, now partitions.Moment)
	appendMarker(m partitions.Marker, w waiter, now partitions.Moment) (*inFlight, error)
	awaitProducer(p id.Producer, w waiter)
	respond(w waiter, q proposal, err error, result any)
}

// checkBatch checks that a batch and its request agree on being part of a transaction.
func (t *transactionWriter) checkBatch(p *partitions.Produce, h *batch.Header) error {
	switch {
	case h.Control():
		return fmt.Errorf("clients cannot write control batches: %w", partitions.ErrInvalidBatch)
	case h.Transactional() != (p.Transaction.ID != ""):
		return fmt.Errorf("a batch must be transactional if and only if it has a transactional id: %w", partitions.ErrInvalidBatch)
	case h.Transactional() && !h.Idempotent():
		return fmt.Errorf("a transactional batch needs a producer id: %w", partitions.ErrInvalidBatch)
	case h.Transactional() && t.stateMachine != nil:
		return fmt.Errorf("an internal partition accepts no transactional batches: %w", partitions.ErrInvalidBatch)
	}
	return nil
}

// openTransaction returns a producer's open transaction, proposals included, or nil.
func (t *transactionWriter) openTransaction(p id.Producer) *partitions.Begin {
	if f := t.host.inFlight(p); f != nil {
		return f.open
	}
	return t.applied.transactions.find(p)
}

// lastEnded returns the highest number among a producer's markers, proposals included, or 0.
func (t *transactionWriter) lastEnded(p id.Producer) partitions.TransactionNumber {
	if s := t.host.producer(p); s != nil {
		return s.Ended
	}
	return 0
}

// repeats reports whether a batch is a duplicate or has an old epoch. Such a batch is handled
// without the coordinator, which would reject the retry of a batch whose transaction has ended.
func (t *transactionWriter) repeats(h batch.Header) bool {
	s := t.host.producer(h.Producer)
	if s == nil {
		return false
	}
	v, err := checkSequence(s, h)
	return v.duplicate || errors.Is(err, partitions.ErrDuplicate) || errors.Is(err, partitions.ErrFencedProducer)
}

// join decides how a new batch of an idempotent producer enters the log. It returns the Begin that
// must precede the batch, if any, or errHeld if the batch has to wait for the coordinator.
func (t *transactionWriter) join(p *partitions.Produce, h batch.Header, now partitions.Moment) (*partitions.Begin, error) {
	open, ended := t.openTransaction(h.Producer), t.lastEnded(h.Producer)
	switch {
	case !h.Transactional() && open == nil:
		return nil, nil
	case !h.Transactional():
		return nil, errPlainBatch(h.Producer)
	case open == nil:
	case h.Epoch < open.Epoch:
		return nil, fmt.Errorf("producer %d sent epoch %d, but its open transaction has epoch %d: %w",
			h.Producer, h.Epoch, open.Epoch, partitions.ErrFencedProducer)
	case h.Epoch > open.Epoch || open.Lost() || open.Number < ended: // an orphan, or not known to be current
	case open.ID != p.Transaction.ID:
		return nil, fmt.Errorf("producer %d does not belong to transactional id %q: %w",
			h.Producer, p.Transaction.ID, partitions.ErrProducerMismatch)
	default:
		return nil, nil
	}
	if n := len(t.applied.transactions.open) + t.begins; open == nil && n >= t.limits.OpenTransactions {
		// ErrThrottled makes native clients retry, because the limit passes when other transactions end.
		return nil, fmt.Errorf("%v has reached its limit of %d open transactions: %w: %w",
			t.options.Partition, t.limits.OpenTransactions, partitions.ErrTooManyTransactions, partitions.ErrThrottled)
	}
	e := t.enlisting.confirmed
	if e == nil || !e.covers(p, &h) {
		return nil, t.enlist(p, h, now)
	}
	// A marker that has overtaken the response will not be sent again, so nothing would end this
	// Begin.
	if e.number <= max(ended, e.ended) || open != nil && !open.Lost() && e.number <= open.Number {
		return nil, fmt.Errorf("transaction %d of producer %d has already ended in partition %v: %w",
			e.number, h.Producer, t.options.Partition, partitions.ErrTransactionState)
	}
	return &partitions.Begin{ID: p.Transaction.ID, Producer: h.Producer, Epoch: h.Epoch, Number: e.number}, nil
}

// holding returns the enlistment that a batch must wait for, or nil. A batch that restarts its producer
// is new, whatever its sequence.
func (t *transactionWriter) holding(h *batch.Header, restarts bool) *enlistment {
	if e := t.enlisting.byProducer[h.Producer]; e != nil && (restarts || !t.repeats(*h)) {
		return e
	}
	return nil
}

// checkFirst rejects a transactional batch that would overtake an unknown producer's first one.
func (t *transactionWriter) checkFirst(h *batch.Header) error {
	if !h.Transactional() {
		return nil
	}
	return t.enlisting.checkFirst(h, t.limits.OpenTransactions)
}

// proposed records that a batch of an idempotent producer was proposed, after begin unless that is nil.
func (t *transactionWriter) proposed(p id.Producer, begin *partitions.Begin) {
	if begin != nil {
		t.begins++
	}
	delete(t.enlisting.firsts, p)
}

// beginApplied records that a batch that was proposed with an EntryBegin is applied.
func (t *transactionWriter) beginApplied() { t.begins-- }

func errPlainBatch(p id.Producer) error {
	return fmt.Errorf("producer %d is in a transaction, but its batch is not transactional: %w", p, partitions.ErrTransactionState)
}
