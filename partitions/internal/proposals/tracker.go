package proposals

import (
	"iter"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// Command is a command for the log, together with what its coordinator needs to handle the outcome.
type Command interface {
	// Encode returns the value of the command's record.
	Encode() []byte
}

// Proposal is a record batch of commands. Each coordinator exports a type with the same fields.
type Proposal struct {
	Number  uint64 // never reused by the same Tracker
	Batch   []byte
	Reserve bool // the batch may use the disk's reserve
}

// Tracker builds proposals and keeps the commands of those in flight. The zero value is ready to use.
type Tracker[C Command] struct {
	inFlight map[uint64][]C
	last     uint64 // number of the last proposal
}

// Propose builds a proposal from the longest prefix of commands that fits in maxBytes, and returns
// it with the prefix's length. It takes the first command whatever its size, and there must be one.
// The Tracker retains the prefix.
func (t *Tracker[C]) Propose(commands []C, reserve bool, maxBytes int, now partitions.Moment) (Proposal, int) {
	b, n := batch.NewBuilder(batch.None), 0
	for _, c := range commands {
		value := c.Encode()
		if n > 0 && b.Size()+batch.RecordBound(nil, value, nil) > maxBytes {
			break
		}
		b.Append(now.Time, nil, value, nil)
		n++
	}
	bytes, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		panic(&partitions.InvariantError{Invariant: "building a batch of uncompressed records must succeed", Got: err})
	}
	if t.inFlight == nil {
		t.inFlight = map[uint64][]C{}
	}
	t.last++
	t.inFlight[t.last] = commands[:n:n]
	return Proposal{Number: t.last, Batch: bytes, Reserve: reserve}, n
}

// Has reports whether a proposal is in flight.
func (t *Tracker[C]) Has(number uint64) bool {
	_, ok := t.inFlight[number]
	return ok
}

// Take stops tracking a proposal and returns its commands. It returns false if the proposal is not
// in flight.
func (t *Tracker[C]) Take(number uint64) ([]C, bool) {
	commands, ok := t.inFlight[number]
	delete(t.inFlight, number)
	return commands, ok
}

// Len returns the number of proposals in flight.
func (t *Tracker[C]) Len() int { return len(t.inFlight) }

// Commands yields the commands in flight, in the order in which they were proposed.
func (t *Tracker[C]) Commands() iter.Seq[C] {
	return func(yield func(C) bool) {
		for _, number := range slices.Sorted(maps.Keys(t.inFlight)) {
			for _, c := range t.inFlight[number] {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// Clear forgets the proposals in flight. Numbering continues, so that a late outcome cannot be
// mistaken for that of a newer proposal.
func (t *Tracker[C]) Clear() { t.inFlight = nil }
