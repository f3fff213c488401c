package replica

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Replay applies entries to a checkpoint, and calls visit after each one. It is for the external tests.
func Replay(from *partitions.Checkpoint, producers int, entries []partitions.Entry, visit func(*partitions.Checkpoint, []partitions.AbortedRange)) error {
	a := newApplied(producers)
	a.restore(from)
	for _, e := range entries {
		if err := a.step(e); err != nil {
			return err
		}
		visit(a.checkpoint(), a.aborted)
	}
	return nil
}

// script applies entries one by one, and collects the aborted ranges.
type script struct {
	t *testing.T
	applied
	ranges []partitions.AbortedRange
}

func newScript(t *testing.T) *script { return &script{t: t, applied: newApplied(100)} }

func (s *script) add(kind partitions.EntryType, payload []byte) {
	s.t.Helper()
	if kind == partitions.EntryBatch {
		batch.Stamp(payload, s.next, 1)
	}
	if err := s.step(partitions.Entry{Index: s.index + 1, Type: kind, Payload: payload}); err != nil {
		s.t.Fatal(err)
	}
	s.transactions.check(s.next)
	s.ranges = append(s.ranges, s.aborted...)
}

func (s *script) begin(p id.Producer, n partitions.TransactionNumber) {
	s.add(partitions.EntryBegin, partitions.Begin{ID: "id", Producer: p, Number: n}.AppendTo(nil))
}

func (s *script) write(p id.Producer) {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, nil, nil)
	data, _ := b.BuildTransactional(p, 0, 0)
	if p == batch.NoProducer {
		data, _ = b.Build(p, batch.NoEpoch, batch.NoSequence)
	}
	s.add(partitions.EntryBatch, data)
}

func (s *script) mark(p id.Producer, n partitions.TransactionNumber, commit bool) {
	s.add(partitions.EntryBatch, batch.NewMarker(batch.Marker{Producer: p, Number: int64(n), Commit: commit}, 1))
}

func (s *script) gap(offsets id.Offset) {
	s.add(partitions.EntryGap, partitions.Gap{First: s.next, Next: s.next + offsets}.AppendTo(nil))
}

func (s *script) want(readable, stable id.Offset, ranges ...partitions.AbortedRange) {
	s.t.Helper()
	w := s.withheld()
	if w.ReadableEnd(s.next) != readable || s.stable() != stable || !cmp.Equal(s.ranges, ranges) || withheldAt(s.checkpoint()) != w {
		s.t.Fatalf("readable end %d, stable offset %d, aborted %v; want %d, %d, %v",
			w.ReadableEnd(s.next), s.stable(), s.ranges, readable, stable, ranges)
	}
	s.ranges = nil
}

func TestCheckpointWithoutTransactionsHasNoSection(t *testing.T) {
	s := newScript(t)
	s.write(batch.NoProducer)
	s.gap(5)
	s.want(6, 6)
	s.history = partitions.History{} // as a replica does below feature level 20
	// The first byte is the format's version, which is higher with any section.
	if got, plain := s.checkpoint().AppendTo(nil), new(partitions.Checkpoint).AppendTo(nil); got[0] != plain[0] {
		t.Errorf("got a checkpoint with sections: %x", got)
	}
}

func TestMarkerEndsOnlyItsTransaction(t *testing.T) {
	s := newScript(t)
	s.begin(1, 20)
	s.write(1)
	s.mark(1, 10, true)
	s.mark(1, 30, true)
	s.mark(2, 20, true)
	s.want(0, 0)
	s.mark(1, 20, false)
	s.want(0, 5, partitions.AbortedRange{Producer: 1, First: 0, Last: 4})
}

func TestHigherBeginAbortsAnOrphan(t *testing.T) {
	s := newScript(t)
	s.begin(1, 10)
	s.write(1)
	s.begin(1, 20)
	s.want(0, 1, partitions.AbortedRange{Producer: 1, First: 0, Last: 1})
	s.write(1)
	s.mark(1, 20, true)
	s.want(2, 3)
}

func TestGapAbortsOpenTransactions(t *testing.T) {
	s := newScript(t)
	s.begin(1, 10)
	s.write(1)
	s.begin(2, 11) // writes nothing
	s.gap(0)
	s.want(0, 0)
	s.gap(9)
	s.want(10, 10, partitions.AbortedRange{Producer: 1, First: 0, Last: 1})
	if got := s.producers.find(1).Ended; got != 10 {
		t.Errorf("the last ended transaction is %d, so the leader would let transaction 10 begin again", got)
	}

	// Batches whose EntryBegin is lost wait for the producer's next marker.
	s.write(1)
	s.write(3)
	s.mark(1, 9, true)
	s.want(10, 10)
	s.mark(1, 12, false)
	s.want(10, 11, partitions.AbortedRange{Producer: 1, First: 10, Last: 13})
	s.begin(3, 13)
	s.mark(3, 13, true)
	s.want(12, 15)
}

func TestInvalidTransactionEntriesAreDamage(t *testing.T) {
	marker := batch.NewMarker(batch.Marker{Producer: 1}, 1)
	for _, e := range []partitions.Entry{{Type: partitions.EntryBegin}, {Type: partitions.EntryBatch, Payload: marker}} {
		if err := newScript(t).step(e); !errors.Is(err, partitions.ErrDamaged) {
			t.Errorf("type %d: %v", e.Type, err)
		}
	}
}

// The readable end is exact however transactions interleave. With more than MaxSpans open at once,
// it may be too high for a while, but never decreases and never hides a record.
func TestReadableEnd(t *testing.T) {
	for seed := range uint64(40) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newScript(t)
		producers, rarely := 5, 6
		if seed%4 == 0 {
			producers, rarely = 3*partitions.MaxSpans, 300
		}
		committed, written, last := map[id.Offset]bool{}, map[id.Producer][]id.Offset{}, id.Offset(0)
		for step := range 600 + producers {
			p := id.Producer(1 + random.IntN(producers))
			if step >= 600 {
				p = id.Producer(step - 599)
			} else if producers > partitions.MaxSpans && step%2 == 0 {
				p = 1
			}
			switch open := s.transactions.find(p); {
			case open != nil && (step >= 600 || random.IntN(rarely) == 0):
				commit := random.IntN(2) == 0 || p == 1
				for _, offset := range written[p] {
					committed[offset] = commit
				}
				delete(written, p)
				s.mark(p, open.Number, commit)
			case step >= 600:
			case open == nil:
				s.begin(p, partitions.TransactionNumber(step+1))
			case random.IntN(20) == 0:
				committed[s.next] = true
				s.write(batch.NoProducer)
			default:
				written[p] = append(written[p], s.next)
				s.write(p)
			}
			want, got := s.stable(), s.withheld().ReadableEnd(s.next)
			for want > 0 && !committed[want-1] {
				want--
			}
			exact := producers < partitions.MaxSpans || len(s.transactions.open) == 0
			if got < max(want, last) || got > s.stable() || exact && got != want {
				t.Fatalf("seed %d, step %d: the readable end is %d after %d, want %d", seed, step, got, last, want)
			}
			last = got
		}
	}
}

// withheldAt returns the stable offset and the readable end as of a checkpoint.
func withheldAt(c *partitions.Checkpoint) partitions.Withheld {
	switch t := c.Transactions; {
	case t == nil:
		return partitions.Withheld{}
	case len(t.Open) > 0:
		return partitions.Withhold(c.LogStart, t.Open[0].Readable, t.Open[0].First, c.NextOffset)
	default:
		return partitions.Withhold(c.LogStart, t.Readable, c.NextOffset, c.NextOffset)
	}
}
