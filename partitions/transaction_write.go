package partitions

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// checkTransactional checks that a batch and its request agree on being part of a transaction.
func (r *Replica) checkTransactional(p *Produce, h *batch.Header) error {
	switch {
	case h.Control():
		return fmt.Errorf("clients cannot write control batches: %w", ErrInvalidBatch)
	case h.Transactional() != (p.Transaction.ID != ""):
		return fmt.Errorf("a batch must be transactional if and only if it has a transactional id: %w", ErrInvalidBatch)
	case h.Transactional() && !h.Idempotent():
		return fmt.Errorf("a transactional batch needs a producer id: %w", ErrInvalidBatch)
	case h.Transactional() && r.fold != nil:
		return fmt.Errorf("an internal partition accepts no transactional batches: %w", ErrInvalidBatch)
	}
	return nil
}

// openTransaction returns a producer's open transaction, proposals included, or nil.
func (r *Replica) openTransaction(p id.Producer) *Begin {
	if f, ok := r.leading.producers[p]; ok {
		return f.open
	}
	return r.applied.transactions.find(p)
}

// lastEnded returns the highest number among a producer's markers, proposals included, or 0.
func (r *Replica) lastEnded(p id.Producer) TransactionNumber {
	if s := r.producer(p); s != nil {
		return s.Ended
	}
	return 0
}

// anySequence reports whether a batch may start its producer at any sequence. With Kafka's v2 it
// never may: each transaction has its own epoch and starts at 0.
func (r *Replica) anySequence(p *Produce, h *batch.Header) bool {
	return p.AnySequence && !p.Transaction.Add && r.producer(h.Producer) == nil
}

// repeats reports whether a batch is a duplicate or has an old epoch. Such a batch is answered
// without the coordinator, which would refuse the retry of a batch whose transaction has ended.
func (r *Replica) repeats(h batch.Header) bool {
	s := r.producer(h.Producer)
	if s == nil {
		return false
	}
	v, err := s.checkSequence(h)
	return v.duplicate || errors.Is(err, ErrDuplicate) || errors.Is(err, ErrFencedProducer)
}

// join decides how a new batch of an idempotent producer enters the log. It returns the Begin that
// must precede the batch, if any, or errHeld if the batch has to wait for the coordinator.
func (r *Replica) join(p *Produce, h batch.Header, now Moment) (*Begin, error) {
	open, ended := r.openTransaction(h.Producer), r.lastEnded(h.Producer)
	switch {
	case !h.Transactional() && open == nil:
		return nil, nil
	case !h.Transactional():
		return nil, errPlainBatch(h.Producer)
	case open == nil:
	case h.Epoch < open.Epoch:
		return nil, fmt.Errorf("producer %d sent epoch %d, but its open transaction has epoch %d: %w",
			h.Producer, h.Epoch, open.Epoch, ErrFencedProducer)
	case h.Epoch > open.Epoch || open.lost() || open.Number < ended: // an orphan, or not known to be current
	case open.ID != p.Transaction.ID:
		return nil, fmt.Errorf("producer %d does not belong to transactional id %q: %w",
			h.Producer, p.Transaction.ID, ErrProducerMismatch)
	default:
		return nil, nil
	}
	if n := len(r.applied.transactions.open) + r.leading.begins; open == nil && n >= r.limits.OpenTransactions {
		// ErrThrottled makes native clients retry, because the limit passes when other transactions end.
		return nil, fmt.Errorf("%v has reached its limit of %d open transactions: %w: %w",
			r.options.Partition, r.limits.OpenTransactions, ErrTooManyTransactions, ErrThrottled)
	}
	e := r.leading.enlisting.answered
	if e == nil || !e.covers(p, &h) {
		return nil, r.enlist(p, h, now)
	}
	// A marker that has overtaken the answer will not be sent again, so nothing would end this Begin.
	if e.number <= max(ended, e.ended) || open != nil && !open.lost() && e.number <= open.Number {
		return nil, fmt.Errorf("transaction %d of producer %d has already ended in partition %v: %w",
			e.number, h.Producer, r.options.Partition, ErrTransactionState)
	}
	return &Begin{ID: p.Transaction.ID, Producer: h.Producer, Epoch: h.Epoch, Number: e.number}, nil
}

func errPlainBatch(p id.Producer) error {
	return fmt.Errorf("producer %d is in a transaction, but its batch is not transactional: %w", p, ErrTransactionState)
}

// proposeBegin proposes an EntryBegin and the batch entry in data. Raft accepts both or neither.
func (r *Replica) proposeBegin(b *Begin, clock id.Timestamp, data []byte) error {
	return r.node.Step(&pb.Message{
		Type: pb.MsgProp.Enum(), From: new(uint64(r.options.Replica)),
		Entries: []*pb.Entry{{Data: b.AppendTo(carry(nil, EntryBegin, clock, nil))}, {Data: data}},
	})
}
