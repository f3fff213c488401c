package replica

import (
	"fmt"
	"slices"
	"sort"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// transactionTable is the part of the applied state that tracks transactions.
//
// Invariants: open is in the order of beginning, so First and Readable never decrease along it;
// Readable ≤ First; byProducer has the same transactions as open.
type transactionTable struct {
	used       bool      // the partition has had a transaction
	readable   id.Offset // the end of the last committed record or gap; the next offset unless used
	open       []*partitions.TransactionProgress
	byProducer map[id.Producer]*partitions.TransactionProgress
}

// find returns the open transaction of a producer, or nil.
func (t *transactionTable) find(p id.Producer) *partitions.Begin {
	if o := t.byProducer[p]; o != nil {
		return &o.Begin
	}
	return nil
}

func (t *transactionTable) add(o *partitions.TransactionProgress) {
	if t.byProducer == nil {
		t.byProducer = map[id.Producer]*partitions.TransactionProgress{}
	}
	t.used, t.open, t.byProducer[o.Producer] = true, append(t.open, o), o
}

func (t *transactionTable) remove(o *partitions.TransactionProgress) {
	i := slices.Index(t.open, o)
	t.open = slices.Delete(t.open, i, i+1)
	delete(t.byProducer, o.Producer)
}

// beginsWithin reports whether an open transaction has from ≤ First ≤ to.
func (t *transactionTable) beginsWithin(from, to id.Offset) bool {
	i := sort.Search(len(t.open), func(i int) bool { return t.open[i].First >= from })
	return i < len(t.open) && t.open[i].First <= to
}

// write adds a batch to an open transaction.
func (t *transactionTable) write(o *partitions.TransactionProgress, s partitions.Span) {
	spans := o.Spans[:0]
	add := func(s partitions.Span) {
		if n := len(spans); n == partitions.MaxSpans || n > 0 && !t.beginsWithin(spans[n-1].Next, s.First) {
			spans[n-1].Next = s.Next
		} else {
			spans = append(spans, s)
		}
	}
	for _, earlier := range o.Spans {
		add(earlier)
	}
	add(s)
	o.Spans = spans
}

// commit ends a transaction and makes its records readable.
func (t *transactionTable) commit(o *partitions.TransactionProgress) {
	t.remove(o)
	if len(o.Spans) == 0 {
		return
	}
	t.readable = max(t.readable, o.Spans[len(o.Spans)-1].Next)
	spans := o.Spans
	for i := len(t.open) - 1; i >= 0 && t.open[i].First > spans[0].First; i-- {
		later := t.open[i]
		for spans[len(spans)-1].First >= later.First {
			spans = spans[:len(spans)-1]
		}
		later.Readable = max(later.Readable, min(spans[len(spans)-1].Next, later.First))
	}
}

// abort ends a transaction at an offset, and reports its records in a.aborted.
func (a *applied) abort(o *partitions.TransactionProgress, at id.Offset) {
	a.transactions.remove(o)
	if len(o.Spans) > 0 {
		a.aborted = append(a.aborted, partitions.AbortedRange{Producer: o.Producer, First: o.Spans[0].First, Last: at})
	}
}

// open starts a transaction at an offset. An earlier transaction of the producer that is still open
// is an orphan: its coordinator has lost it, so no marker will come.
func (a *applied) open(b partitions.Begin, at id.Offset) *partitions.TransactionProgress {
	t := &a.transactions
	if o := t.byProducer[b.Producer]; o != nil && o.Lost() && o.Epoch == b.Epoch {
		o.Begin = b // no marker has ended it, so it is the same transaction
		return o
	} else if o != nil {
		a.abort(o, at)
	}
	o := &partitions.TransactionProgress{Begin: b, First: at, Started: a.clock, Readable: t.readable}
	t.add(o)
	return o
}

// stepBegin applies an EntryBegin.
func (a *applied) stepBegin(e partitions.Entry) error {
	b, err := partitions.ParseBegin(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	a.open(b, a.next)
	return nil
}

// stepTransactional applies a batch of a transaction.
func (a *applied) stepTransactional(h batch.Header) {
	o := a.transactions.byProducer[h.Producer]
	if o == nil || o.Epoch != h.Epoch {
		// A gap has replaced the EntryBegin, or has aborted the earlier batches. The records must not
		// count as committed before the producer's next marker says so.
		b := partitions.Begin{Producer: h.Producer, Epoch: h.Epoch, Number: 1}
		if s := a.producers.find(h.Producer); s != nil {
			b.Number = max(b.Number, s.Ended)
		}
		o = a.open(b, h.BaseOffset)
	}
	a.transactions.write(o, partitions.Span{First: h.BaseOffset, Next: h.NextOffset()})
}

// stepMarker applies a control batch at an offset.
func (a *applied) stepMarker(e partitions.Entry, at id.Offset) error {
	m, err := batch.ParseMarker(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, partitions.ErrDamaged)
	}
	t := &a.transactions
	t.used = true
	switch o := t.byProducer[m.Producer]; {
	case o == nil || !o.EndedBy(partitions.TransactionNumber(m.Number)):
	case m.Commit:
		t.commit(o)
	default:
		a.abort(o, at)
	}
	noteMarker(a.producers.touch(m.Producer, e.Index), m.Epoch, partitions.TransactionNumber(m.Number))
	return nil
}

// stepGap applies a gap that starts at an offset. It may hide markers, so it aborts all open
// transactions, and the leader rejects their further batches. An empty gap hides no marker.
func (a *applied) stepGap(first id.Offset) {
	if first == a.next {
		return
	}
	for t := &a.transactions; len(t.open) > 0; {
		o := t.open[0]
		if s := a.producers.find(o.Producer); s != nil {
			s.Ended = max(s.Ended, o.Number)
		}
		a.abort(o, first)
	}
	a.transactions.readable = a.next // readers must reach the gap to learn of the loss
}

// stable returns the stable offset.
func (a *applied) stable() id.Offset { return a.withheld().StableOffset(a.next) }

func (a *applied) withheld() partitions.Withheld {
	if t := &a.transactions; len(t.open) > 0 {
		return partitions.Withhold(a.logStart, t.open[0].Readable, t.open[0].First, a.next)
	}
	return partitions.Withhold(a.logStart, a.transactions.readable, a.next, a.next)
}

func describeTransaction(o *partitions.TransactionProgress) partitions.OpenTransaction {
	return partitions.OpenTransaction{
		ID: o.ID, Producer: o.Producer, Epoch: o.Epoch, Number: o.Number, First: o.First, Started: o.Started,
	}
}

// oldest returns the transaction that determines the stable offset, or the zero value.
func (t *transactionTable) oldest() partitions.OpenTransaction {
	if len(t.open) == 0 {
		return partitions.OpenTransaction{}
	}
	return describeTransaction(t.open[0])
}

func (t *transactionTable) check(next id.Offset) {
	if len(t.open) != len(t.byProducer) {
		panic(&partitions.InvariantError{Invariant: "a producer must have at most one open transaction", Got: len(t.open), Want: len(t.byProducer)})
	}
	if t.readable > next || !t.used && t.readable != next {
		panic(&partitions.InvariantError{Invariant: "the readable end must equal the next offset, or be lower because of transactions",
			Got: t.readable, Want: next})
	}
	previous := &partitions.TransactionProgress{}
	for _, o := range t.open {
		if o.First < previous.First || o.Readable < previous.Readable || o.Readable > o.First || o.First > next {
			panic(&partitions.InvariantError{Invariant: "open transactions must be ordered by their first offset", Got: *o, Want: *previous})
		}
		previous = o
	}
}

func cloneProgress(o partitions.TransactionProgress) partitions.TransactionProgress {
	o.Spans = slices.Clone(o.Spans)
	return o
}

// snapshot copies the table. It returns nil if the partition never had a transaction.
func (t *transactionTable) snapshot() *partitions.TransactionState {
	if !t.used {
		return nil
	}
	s := &partitions.TransactionState{Readable: t.readable}
	for _, o := range t.open {
		s.Open = append(s.Open, cloneProgress(*o))
	}
	return s
}

func (t *transactionTable) restore(c *partitions.Checkpoint) {
	*t = transactionTable{readable: c.NextOffset}
	if s := c.Transactions; s != nil {
		t.used, t.readable = true, s.Readable
		for _, o := range s.Open {
			t.add(new(cloneProgress(o)))
		}
	}
}
