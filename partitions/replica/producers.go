package replica

import (
	"container/list"
	"fmt"
	"math"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// WindowBatches is how many recent batches a partition keeps for each producer, and so how many the
// producer may have in flight. It is Kafka's limit, which its clients rely on.
const WindowBatches = 5

// producers is the bounded table of idempotent producers. When it is full, it evicts the least
// recently used producer, so replicas that have applied the same entries have the same table. Idle
// producers also expire (producer_expiry.go).
//
// A producer with an open transaction is never evicted, even if the table then exceeds its limit.
// Losing ProducerState.Ended is safe: a late batch must enlist again, and the coordinator rejects
// it; a late EnlistAnswer is checked against enlistment.ended; a repeated marker ends nothing.
//
// Invariants: len(byID) = order.Len(); order is by Touched, oldest first; each Last holds up to
// WindowBatches batches with consecutive sequences, and is empty only after a marker or a rename.
type producers struct {
	byID  map[id.Producer]*list.Element // of *trackedProducer
	order *list.List
	limit int
	peak  int // the largest size of byID that an expiry has seen
}

// trackedProducer is a producer with the entry time of its last use. Only a leader reads the time, to
// choose a ProducerExpiry, so replicas need not agree on it.
type trackedProducer struct {
	partitions.ProducerState
	usedAt id.Timestamp
}

func newProducers(limit int) producers {
	return producers{byID: map[id.Producer]*list.Element{}, order: list.New(), limit: limit}
}

func (p *producers) find(producer id.Producer) *partitions.ProducerState {
	if e, ok := p.byID[producer]; ok {
		return &e.Value.(*trackedProducer).ProducerState
	}
	return nil
}

// apply records the batch at index.
func (p *producers) apply(h batch.Header, index id.Index) { noteBatch(p.touch(h.Producer, index), h) }

// touch returns a producer's state for the entry at index to change. It creates one if necessary.
func (p *producers) touch(producer id.Producer, index id.Index) *partitions.ProducerState {
	e, ok := p.byID[producer]
	if !ok {
		e = p.order.PushBack(&trackedProducer{ProducerState: partitions.ProducerState{Producer: producer}})
		p.byID[producer] = e
	}
	p.order.MoveToBack(e)
	s := &e.Value.(*trackedProducer).ProducerState
	s.Touched = index
	return s
}

// evict removes the least recently used producers above the limit, but never the newest one.
func (p *producers) evict(transactions *transactionTable) {
	for e := p.order.Front(); p.order.Len() > p.limit && e != p.order.Back(); {
		next := e.Next()
		if producer := e.Value.(*trackedProducer).Producer; transactions.find(producer) == nil {
			delete(p.byID, producer)
			p.order.Remove(e)
		}
		e = next
	}
}

// snapshot copies the table, ordered by producer.
func (p *producers) snapshot() []partitions.ProducerState {
	out := make([]partitions.ProducerState, 0, p.order.Len())
	for e := p.order.Front(); e != nil; e = e.Next() {
		out = append(out, cloneProducer(&e.Value.(*trackedProducer).ProducerState))
	}
	slices.SortFunc(out, func(a, b partitions.ProducerState) int { return compare(a.Producer, b.Producer) })
	return out
}

func (p *producers) restore(states []partitions.ProducerState) {
	*p = newProducers(p.limit)
	states = slices.Clone(states)
	slices.SortFunc(states, func(a, b partitions.ProducerState) int { return compare(a.Touched, b.Touched) })
	for _, s := range states {
		p.byID[s.Producer] = p.order.PushBack(&trackedProducer{ProducerState: cloneProducer(&s)})
	}
}

func compare[T ~int64 | ~uint64](a, b T) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

func cloneProducer(s *partitions.ProducerState) partitions.ProducerState {
	c := *s
	c.Last = slices.Clone(fixed.NilIfEmpty(s.Last))
	return c
}

// noteBatch adds a batch to the window. A new epoch starts a new window.
func noteBatch(s *partitions.ProducerState, h batch.Header) {
	if h.Epoch != s.Epoch {
		s.Epoch, s.Last = h.Epoch, s.Last[:0]
	}
	if len(s.Last) == WindowBatches {
		s.Last = append(s.Last[:0], s.Last[1:]...)
	}
	s.Last = append(s.Last, partitions.Appended{First: h.FirstSequence, Final: h.LastSequence(), Base: h.BaseOffset})
}

// noteMarker records a marker. A newer epoch fences the earlier ones and starts at sequence 0.
func noteMarker(s *partitions.ProducerState, epoch int16, number partitions.TransactionNumber) {
	if epoch > s.Epoch {
		s.Epoch, s.Last = epoch, s.Last[:0]
	}
	s.Ended = max(s.Ended, number)
}

// sequenceResult is the outcome of a successful sequence check.
type sequenceResult struct {
	duplicate bool      // the partition has the batch, at base
	base      id.Offset // valid if duplicate is set
}

// checkSequence checks a batch against its producer's latest batches. s is nil for an unknown
// producer. Errors wrap ErrUnknownProducer, ErrFencedProducer, ErrOutOfOrderSequence or
// ErrDuplicate.
func checkSequence(s *partitions.ProducerState, h batch.Header) (sequenceResult, error) {
	switch {
	case s == nil && h.FirstSequence == 0:
		return sequenceResult{}, nil
	case s == nil:
		return sequenceResult{}, fmt.Errorf("producer %d is unknown, and its first sequence is %d instead of 0: %w",
			h.Producer, h.FirstSequence, partitions.ErrUnknownProducer)
	case h.Epoch < s.Epoch:
		return sequenceResult{}, fmt.Errorf("producer %d sent epoch %d, but its current epoch is %d: %w",
			h.Producer, h.Epoch, s.Epoch, partitions.ErrFencedProducer)
	case (h.Epoch > s.Epoch || len(s.Last) == 0) && h.FirstSequence == 0:
		return sequenceResult{}, nil
	case h.Epoch > s.Epoch || len(s.Last) == 0:
		return sequenceResult{}, fmt.Errorf("producer %d started epoch %d with sequence %d instead of 0: %w",
			h.Producer, h.Epoch, h.FirstSequence, partitions.ErrOutOfOrderSequence)
	}
	for _, a := range s.Last {
		if a.First == h.FirstSequence && a.Final == h.LastSequence() {
			return sequenceResult{duplicate: true, base: a.Base}, nil
		}
	}
	want := batch.NextSequence(s.Last[len(s.Last)-1].Final, 1)
	if h.FirstSequence == want {
		return sequenceResult{}, nil
	}
	if before(h.LastSequence(), s.Last[0].First) {
		return sequenceResult{}, fmt.Errorf("producer %d sequence %d: %w", h.Producer, h.FirstSequence, partitions.ErrDuplicate)
	}
	return sequenceResult{}, fmt.Errorf("producer %d sent sequence %d, expected %d: %w",
		h.Producer, h.FirstSequence, want, partitions.ErrOutOfOrderSequence)
}

// before reports whether sequence a precedes b. Sequences wrap around, so that means by less than
// half their range.
func before(a, b int32) bool {
	distance := uint32(b-a) & math.MaxInt32
	return distance != 0 && distance < 1<<30
}

func (p *producers) check(transactions *transactionTable, renamed bool) {
	if len(p.byID) != p.order.Len() || p.order.Len() > p.limit && !transactions.used {
		panic(&partitions.InvariantError{Invariant: "the producer table must be consistent and within its limit", Got: len(p.byID), Want: p.order.Len()})
	}
	touched := id.Index(0)
	for e := p.order.Front(); e != nil; e = e.Next() {
		s := e.Value.(*trackedProducer)
		if s.Touched < touched {
			panic(&partitions.InvariantError{Invariant: "producers must be ordered by last use", Got: s.Touched, Want: touched})
		}
		touched = s.Touched
		if len(s.Last) == 0 && s.Ended == 0 && !renamed || len(s.Last) > WindowBatches {
			panic(&partitions.InvariantError{Invariant: "the number of recent batches stored for a producer must be within the limit",
				Got: len(s.Last), Want: WindowBatches})
		}
		for i := 1; i < len(s.Last); i++ {
			if got, want := s.Last[i].First, batch.NextSequence(s.Last[i-1].Final, 1); got != want {
				panic(&partitions.InvariantError{Invariant: "a producer's sequences must be consecutive", Got: got, Want: want})
			}
		}
	}
}
