package replica

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// EnlistTimeout is how long a leader holds a producer's batches for the response to its Enlist.
	EnlistTimeout = 10 * time.Second
	// maxHeldBatches bounds the held batches of one producer: a full window, and a retry of each.
	maxHeldBatches = 2 * WindowBatches
)

// errHeld reports that a batch waits for an EnlistAnswer. It never leaves this package.
var errHeld = errors.New("partitions: the batch waits for its transaction's coordinator")

// enlisting holds the batches of the producers that have a pending Enlist. It ends with the term,
// so a response is used only in the term in which it was requested.
//
// Invariants: byProducer and byRequest have the same enlistments, at most Limits.OpenTransactions;
// bytes is the size of their batches; no batch of such a producer is proposed meanwhile.
type enlisting struct {
	byProducer map[id.Producer]*enlistment
	byRequest  map[partitions.Request]*enlistment
	bytes      int
	confirmed  *enlistment // set while Enlisted proposes its batches
	// firsts has the first batch of each unknown producer that may start at any sequence, until a
	// batch is written. After a temporary failure, a later batch must not overtake that one.
	firsts map[id.Producer]firstBatch
	// last is the newest Enlist.Request. It follows the monotonic clock, so that neither a later
	// term nor a reopened replica repeats a request.
	last partitions.Request
}

type enlistment struct {
	partitions.Enlist
	deadline time.Duration
	held     []partitions.Produce // in order of arrival; the batches are copies
	// ended is the highest number among the producer's markers that arrived before the response. It
	// does not depend on the producer table, which may evict the producer meanwhile.
	ended  partitions.TransactionNumber
	number partitions.TransactionNumber // from the response
}

type firstBatch struct {
	epoch    int16
	sequence int32
}

// covers reports whether the coordinator's response applies to a batch.
func (e *enlistment) covers(p *partitions.Produce, h *batch.Header) bool {
	return e.Transactional == p.Transaction && e.Producer == h.Producer && e.Epoch == h.Epoch
}

// ended records that a marker has arrived.
func (t *enlisting) ended(p id.Producer, n partitions.TransactionNumber) {
	if e := t.byProducer[p]; e != nil {
		e.ended = max(e.ended, n)
	}
}

// checkFirst rejects a batch that would overtake an unknown producer's first one, as Kafka does.
func (t *enlisting) checkFirst(h *batch.Header, limit int) error {
	if first, ok := t.firsts[h.Producer]; ok && first.epoch == h.Epoch && before(first.sequence, h.FirstSequence) {
		return fmt.Errorf("producer %d sent sequence %d, but sequence %d is not written yet: %w",
			h.Producer, h.FirstSequence, first.sequence, partitions.ErrOutOfOrderSequence)
	}
	if t.firsts == nil || len(t.firsts) >= limit {
		t.firsts = map[id.Producer]firstBatch{}
	}
	t.firsts[h.Producer] = firstBatch{h.Epoch, h.FirstSequence}
	return nil
}

// enlist sends an Enlist for a batch's transaction, and holds the batch. It returns errHeld or
// ErrThrottled.
func (t *transactionWriter) enlist(p *partitions.Produce, h batch.Header, now partitions.Moment) error {
	all := &t.enlisting
	if len(all.byProducer) >= t.limits.OpenTransactions {
		return fmt.Errorf("%d producers are waiting for their transaction coordinators: %w", len(all.byProducer), partitions.ErrThrottled)
	}
	all.last = max(all.last+1, partitions.Request(max(now.Elapsed, 0)))
	e := &enlistment{
		Enlist:   partitions.Enlist{Request: all.last, Transactional: p.Transaction, Producer: h.Producer, Epoch: h.Epoch},
		deadline: now.Elapsed + EnlistTimeout, ended: t.lastEnded(h.Producer),
	}
	if err := t.hold(e, p); err != errHeld {
		return err
	}
	if all.byProducer == nil {
		all.byProducer, all.byRequest = map[id.Producer]*enlistment{}, map[partitions.Request]*enlistment{}
	}
	all.byProducer[e.Producer], all.byRequest[e.Request] = e, e
	t.outbox.Enlists = append(t.outbox.Enlists, e.Enlist)
	return errHeld
}

// hold queues a batch after the others of its producer, and returns errHeld unless it rejects it.
// The batch's Link is checked when it is released.
func (t *transactionWriter) hold(e *enlistment, p *partitions.Produce) error {
	all := &t.enlisting
	switch {
	case p.Transaction.ID == "":
		return errPlainBatch(e.Producer)
	case len(e.held) >= maxHeldBatches || all.bytes > 0 && all.bytes+len(p.Batch) > t.limits.UncommittedBytes:
		return fmt.Errorf("too much data is waiting for transaction coordinators (%d batches from producer %d, "+
			"%d bytes from all producers): %w", len(e.held), e.Producer, all.bytes, partitions.ErrThrottled)
	}
	held := *p
	held.Batch = bytes.Clone(p.Batch)
	e.held, all.bytes = append(e.held, held), all.bytes+len(held.Batch)
	return errHeld
}

// enlisted proposes or rejects the batches that waited for a coordinator's response.
func (t *transactionWriter) enlisted(a partitions.EnlistAnswer, now partitions.Moment) {
	all := &t.enlisting
	e := all.byRequest[a.Request]
	if e == nil {
		return
	}
	all.remove(e)
	err := enlistError(e, a.Err)
	if errors.Is(err, partitions.ErrTransactionState) {
		delete(all.firsts, e.Producer) // the producer does not retry that batch
	}
	e.number, all.confirmed = a.Number, e
	for _, p := range e.held {
		if h, _ := batch.ParseHeader(p.Batch); err != nil && e.covers(&p, &h) {
			t.host.respond(waiter{request: p.Request}, noProposal, err, nil)
		} else {
			t.host.Produce(p, now)
		}
	}
	all.confirmed = nil
}

func enlistError(e *enlistment, err error) error {
	for _, passed := range [...]error{
		nil, partitions.ErrFencedProducer, partitions.ErrProducerMismatch, partitions.ErrTransactionState, partitions.ErrTransactionBusy, partitions.ErrTooManyTransactions,
	} {
		if errors.Is(err, passed) {
			return err
		}
	}
	// err must not be wrapped: it describes the coordinator's partition, not this one.
	return fmt.Errorf("the coordinator of transactional id %q is not available (%v): %w", e.ID, err, partitions.ErrThrottled)
}

func (t *enlisting) remove(e *enlistment) {
	delete(t.byProducer, e.Producer)
	delete(t.byRequest, e.Request)
	for i := range e.held {
		t.bytes -= len(e.held[i].Batch)
	}
}

// sorted returns the enlistments, oldest first.
func (t *enlisting) sorted() []*enlistment {
	if len(t.byRequest) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Values(t.byRequest), func(a, b *enlistment) int { return cmp.Compare(a.Request, b.Request) })
}

func (t *transactionWriter) rejectHeld(e *enlistment, err error) {
	t.enlisting.remove(e)
	for i := range e.held {
		t.host.respond(waiter{request: e.held[i].Request}, noProposal, err, nil)
	}
}

// waiting reports whether any batch is held for a coordinator's response.
func (t *transactionWriter) waiting() bool { return len(t.enlisting.byRequest) > 0 }

// tick rejects the batches that have waited for EnlistTimeout.
func (t *transactionWriter) tick(now time.Duration) {
	for _, e := range t.enlisting.sorted() {
		if now >= e.deadline {
			t.rejectHeld(e, enlistError(e, fmt.Errorf("no response within %v", EnlistTimeout)))
		}
	}
}

// resign rejects all held batches when the replica stops leading.
func (t *transactionWriter) resign(err error) {
	for _, e := range t.enlisting.sorted() {
		t.rejectHeld(e, err)
	}
	t.enlisting, t.begins = enlisting{}, 0
}
