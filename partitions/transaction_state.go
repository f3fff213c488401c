package partitions

import (
	"fmt"
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// AbortedRange locates the records of an aborted transaction: the batches of Producer with
// First ≤ base offset < Last. Last is the offset of the marker. If a gap or a later EntryBegin
// aborted the transaction, Last is the next offset before that entry.
type AbortedRange struct {
	Producer    id.Producer
	First, Last id.Offset
}

// TransactionProgress is the replicated state of an open transaction.
type TransactionProgress struct {
	Begin
	First   id.Offset    // the next offset when it began
	Started id.Timestamp // the entry time when it began
	// Readable is the end of the last record below First that is known to be committed. It is the
	// readable end while this is the oldest open transaction.
	Readable id.Offset
	// Spans cover its batches, in order. A span ends with one of its batches, and a new span starts
	// only if another transaction began in between. So a commit can update Readable of the others.
	Spans []Span
}

// MaxSpans bounds TransactionProgress.Spans. Beyond it, the readable end can be too high, though
// never above the stable offset, until the transactions that began within a span have ended.
const MaxSpans = 32

// transactionTable is the part of the applied state that tracks transactions.
//
// Invariants: open is in the order of beginning, so First and Readable never decrease along it;
// Readable ≤ First; byProducer has the same transactions as open.
type transactionTable struct {
	used       bool      // the partition has had a transaction
	readable   id.Offset // the end of the last committed record or gap; the next offset unless used
	open       []*TransactionProgress
	byProducer map[id.Producer]*TransactionProgress
}

// find returns the open transaction of a producer, or nil.
func (t *transactionTable) find(p id.Producer) *Begin {
	if o := t.byProducer[p]; o != nil {
		return &o.Begin
	}
	return nil
}

func (t *transactionTable) add(o *TransactionProgress) {
	if t.byProducer == nil {
		t.byProducer = map[id.Producer]*TransactionProgress{}
	}
	t.used, t.open, t.byProducer[o.Producer] = true, append(t.open, o), o
}

func (t *transactionTable) remove(o *TransactionProgress) {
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
func (t *transactionTable) write(o *TransactionProgress, s Span) {
	spans := o.Spans[:0]
	add := func(s Span) {
		if n := len(spans); n == MaxSpans || n > 0 && !t.beginsWithin(spans[n-1].Next, s.First) {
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
func (t *transactionTable) commit(o *TransactionProgress) {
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
func (a *applied) abort(o *TransactionProgress, at id.Offset) {
	a.transactions.remove(o)
	if len(o.Spans) > 0 {
		a.aborted = append(a.aborted, AbortedRange{Producer: o.Producer, First: o.Spans[0].First, Last: at})
	}
}

// open starts a transaction at an offset. An earlier transaction of the producer that is still open
// is an orphan: its coordinator has lost it, so no marker will come.
func (a *applied) open(b Begin, at id.Offset) *TransactionProgress {
	t := &a.transactions
	if o := t.byProducer[b.Producer]; o != nil && o.Lost() && o.Epoch == b.Epoch {
		o.Begin = b // no marker has ended it, so it is the same transaction
		return o
	} else if o != nil {
		a.abort(o, at)
	}
	o := &TransactionProgress{Begin: b, First: at, Started: a.clock, Readable: t.readable}
	t.add(o)
	return o
}

// stepBegin applies an EntryBegin.
func (a *applied) stepBegin(e Entry) error {
	b, err := ParseBegin(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, ErrDamaged)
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
		b := Begin{Producer: h.Producer, Epoch: h.Epoch, Number: 1}
		if s := a.producers.find(h.Producer); s != nil {
			b.Number = max(b.Number, s.Ended)
		}
		o = a.open(b, h.BaseOffset)
	}
	a.transactions.write(o, Span{h.BaseOffset, h.NextOffset()})
}

// stepMarker applies a control batch at an offset.
func (a *applied) stepMarker(e Entry, at id.Offset) error {
	m, err := batch.ParseMarker(e.Payload)
	if err != nil {
		return fmt.Errorf("entry %d: %v: %w", e.Index, err, ErrDamaged)
	}
	t := &a.transactions
	t.used = true
	switch o := t.byProducer[m.Producer]; {
	case o == nil || !o.EndedBy(TransactionNumber(m.Number)):
	case m.Commit:
		t.commit(o)
	default:
		a.abort(o, at)
	}
	noteMarker(a.producers.touch(m.Producer, e.Index), m.Epoch, TransactionNumber(m.Number))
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

func (a *applied) withheld() Withheld {
	if t := &a.transactions; len(t.open) > 0 {
		return Withhold(a.logStart, t.open[0].Readable, t.open[0].First, a.next)
	}
	return Withhold(a.logStart, a.transactions.readable, a.next, a.next)
}

// Withhold turns offsets into distances. DeleteRecords can move the log start past both.
func Withhold(start, readable, stable, next id.Offset) Withheld {
	return Withheld{Unstable: next - max(start, stable), Unreadable: next - max(start, readable)}
}

func describeTransaction(o *TransactionProgress) OpenTransaction {
	return OpenTransaction{
		ID: o.ID, Producer: o.Producer, Epoch: o.Epoch, Number: o.Number, First: o.First, Started: o.Started,
	}
}

// oldest returns the transaction that determines the stable offset, or the zero value.
func (t *transactionTable) oldest() OpenTransaction {
	if len(t.open) == 0 {
		return OpenTransaction{}
	}
	return describeTransaction(t.open[0])
}

func (t *transactionTable) check(next id.Offset) {
	if len(t.open) != len(t.byProducer) {
		panic(&InvariantError{"a producer must have at most one open transaction", len(t.open), len(t.byProducer)})
	}
	if t.readable > next || !t.used && t.readable != next {
		panic(&InvariantError{"the readable end must equal the next offset, or be lower because of transactions",
			t.readable, next})
	}
	previous := &TransactionProgress{}
	for _, o := range t.open {
		if o.First < previous.First || o.Readable < previous.Readable || o.Readable > o.First || o.First > next {
			panic(&InvariantError{"open transactions must be ordered by their first offset", *o, *previous})
		}
		previous = o
	}
}
