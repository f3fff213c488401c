package partitions

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Replay applies entries to a checkpoint, and calls visit after each one. It is for the external tests.
func Replay(from *Checkpoint, producers int, entries []Entry, visit func(*Checkpoint, []AbortedRange)) error {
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

// goldenTransactions is the section of transactionalCheckpoint. It also pins the payload of an EntryBegin.
const goldenTransactions = `
00000000  03 61 00 00 00 07 00 00  00 00 00 00 00 21 00 00  |.a...........!..|
00000010  00 00 00 00 00 00 00 00  00 00 00 00 00 01 00 00  |................|
00000020  00 06 00 00 00 00 00 00  00 02 00 22 00 00 00 00  |..........."....|
00000030  00 00 00 03 00 00 00 65  74 6c 04 00 00 00 00 00  |.......etl......|
00000040  00 00 33 00 00 00 00 00  00 00 03 00 00 00 00 00  |..3.............|
00000050  00 00 01 00 00 00 04 00  00 00 00 00 00 00 06 00  |................|
00000060  00 00 00 00 00 00                                 |......|
`

func transactionalCheckpoint() *Checkpoint {
	return &Checkpoint{
		NextOffset: 9, Producers: []ProducerState{{Producer: 5, Epoch: 1, Ended: 0x21}, {Producer: 6}},
		Transactions: &TransactionState{Readable: 7, Open: []TransactionProgress{{
			Begin: Begin{ID: "etl", Producer: 6, Epoch: 2, Number: 0x22}, First: 4, Started: 0x33, Readable: 3, Spans: []Span{{4, 6}},
		}}},
	}
}

func TestTransactionSection(t *testing.T) {
	c := transactionalCheckpoint()
	if diff := cmp.Diff(goldenTransactions, "\n"+hex.Dump(c.encodeSections())); diff != "" {
		t.Errorf("section (-want +got):\n%s", diff)
	}
	b := c.AppendTo(nil)
	if got, err := ParseCheckpoint(b); err != nil || !cmp.Equal(got, c) {
		t.Errorf("got %+v, %v, want %+v", got, err, c)
	}
	for n := range b {
		if _, err := ParseCheckpoint(b[:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("cut at byte %d: %v", n, err)
		}
	}
}

func FuzzParseBegin(f *testing.F) {
	f.Add(Begin{ID: "etl", Producer: 6, Epoch: 2, Number: 9}.AppendTo(nil))
	f.Add(Begin{Producer: 6, Number: 9}.AppendTo(nil))
	f.Fuzz(func(t *testing.T, payload []byte) {
		b, err := ParseBegin(payload)
		if err != nil && !errors.Is(err, ErrMalformed) || err == nil && (b.Lost() || !bytes.Equal(b.AppendTo(nil), payload)) {
			t.Fatalf("%x parses to %+v, %v", payload, b, err)
		}
	})
}

// script applies entries one by one, and collects the aborted ranges.
type script struct {
	t *testing.T
	applied
	ranges []AbortedRange
}

func newScript(t *testing.T) *script { return &script{t: t, applied: newApplied(100)} }

func (s *script) add(kind EntryType, payload []byte) {
	s.t.Helper()
	if kind == EntryBatch {
		batch.Stamp(payload, s.next, 1)
	}
	if err := s.step(Entry{Index: s.index + 1, Type: kind, Payload: payload}); err != nil {
		s.t.Fatal(err)
	}
	s.transactions.check(s.next)
	s.ranges = append(s.ranges, s.aborted...)
}

func (s *script) begin(p id.Producer, n TransactionNumber) {
	s.add(EntryBegin, Begin{ID: "id", Producer: p, Number: n}.AppendTo(nil))
}

func (s *script) write(p id.Producer) {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, nil, nil)
	data, _ := b.BuildTransactional(p, 0, 0)
	if p == batch.NoProducer {
		data, _ = b.Build(p, batch.NoEpoch, batch.NoSequence)
	}
	s.add(EntryBatch, data)
}

func (s *script) mark(p id.Producer, n TransactionNumber, commit bool) {
	s.add(EntryBatch, batch.NewMarker(batch.Marker{Producer: p, Number: int64(n), Commit: commit}, 1))
}

func (s *script) gap(offsets id.Offset) { s.add(EntryGap, Gap{s.next, s.next + offsets}.AppendTo(nil)) }

func (s *script) want(readable, stable id.Offset, ranges ...AbortedRange) {
	s.t.Helper()
	w := s.withheld()
	if w.ReadableEnd(s.next) != readable || s.stable() != stable || !cmp.Equal(s.ranges, ranges) || s.checkpoint().Withheld() != w {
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
	s.history = History{} // as a replica does below feature level 20
	if s.checkpoint().encodeSections() != nil {
		t.Errorf("got the sections %x", s.checkpoint().encodeSections())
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
	s.want(0, 5, AbortedRange{1, 0, 4})
}

func TestHigherBeginAbortsAnOrphan(t *testing.T) {
	s := newScript(t)
	s.begin(1, 10)
	s.write(1)
	s.begin(1, 20)
	s.want(0, 1, AbortedRange{1, 0, 1})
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
	s.want(10, 10, AbortedRange{1, 0, 1})
	if got := s.producers.find(1).Ended; got != 10 {
		t.Errorf("the last ended transaction is %d, so the leader would let transaction 10 begin again", got)
	}

	// Batches whose EntryBegin is lost wait for the producer's next marker.
	s.write(1)
	s.write(3)
	s.mark(1, 9, true)
	s.want(10, 10)
	s.mark(1, 12, false)
	s.want(10, 11, AbortedRange{1, 10, 13})
	s.begin(3, 13)
	s.mark(3, 13, true)
	s.want(12, 15)
}

func TestInvalidTransactionEntriesAreDamage(t *testing.T) {
	marker := batch.NewMarker(batch.Marker{Producer: 1}, 1)
	for _, e := range []Entry{{Type: EntryBegin}, {Type: EntryBatch, Payload: marker}} {
		if err := newScript(t).step(e); !errors.Is(err, ErrDamaged) {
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
			producers, rarely = 3*MaxSpans, 300
		}
		committed, written, last := map[id.Offset]bool{}, map[id.Producer][]id.Offset{}, id.Offset(0)
		for step := range 600 + producers {
			p := id.Producer(1 + random.IntN(producers))
			if step >= 600 {
				p = id.Producer(step - 599)
			} else if producers > MaxSpans && step%2 == 0 {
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
				s.begin(p, TransactionNumber(step+1))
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
			exact := producers < MaxSpans || len(s.transactions.open) == 0
			if got < max(want, last) || got > s.stable() || exact && got != want {
				t.Fatalf("seed %d, step %d: the readable end is %d after %d, want %d", seed, step, got, last, want)
			}
			last = got
		}
	}
}
