package partitions

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Inheritance makes, out of what one replica has of a partition whose majority is lost for ever, the log of another replica,
// its heir, that votes alone: the last step of a recovery that an operator asked for (catalog.Recovery).
//
// Everything the survivor holds is kept, also behind its commit index: what the lost majority acknowledged may be there, and
// what it did not acknowledge was at most left in doubt. What only the others had is lost, and nobody can tell how much that
// is: a gap of as many offsets as can have been given out ends the log, so that none is given twice, and the heir's terms lie
// above all that the others can have reached, so that whoever has heard of the heir believes no late leader of theirs. A survivor
// that is no voter by what it has applied is refused: it may lack an earlier gap, and with it those offsets.
//
// Changes of the configuration become empty entries: the heir's configuration is itself, from its first checkpoint on.
//
// An heir is unfinished until End's hard state is durable: until then its vote is for the survivor, which it never votes for
// otherwise. One that is found unfinished continues; its source does not change any more.
type Inheritance struct {
	heir  Placed
	from  Recovered
	next  id.Offset // behind the entries taken
	clock id.Timestamp
	last  id.Index // taken
	// compactedEnd is that of the survivor's manifest, which the heir gets too.
	compactedEnd id.Offset
	// diverged is set from the first entry on that contradicts the compacted data.
	diverged bool
	// term is that of the last entry taken.
	term id.Term
	// logStart is a log start that the entries may no longer set, or 0. End sets it again.
	logStart id.Offset
	// recoveries and newer are set by Follows.
	recoveries, newer int
}

// What can have happened among the others that the survivor does not know of. These are stated limits.
const (
	// InheritedOffsets: at ten million records a second, more than ten months of them.
	InheritedOffsets = id.RecoveryGap
	// InheritedTerms: with an election every second, half a year of nothing else. A batch's header has 31 bits for a term.
	InheritedTerms = 1 << 24
)

// Between returns how many offsets from start to below end can hold records: those that an inheritance has skipped hold none.
func Between(start, end id.Offset) int64 { return id.Between(start, end) }

// Inherit begins with what a survivor's log was found to hold. It returns ErrDamaged for one that is damaged, and
// ErrUnavailable for one that cannot stand for the partition.
func Inherit(from Recovered, heir Placed) (*Inheritance, error) {
	switch {
	case from.Damage != nil:
		return nil, fmt.Errorf("replica %d cannot copy the log of replica %d: %s: %w",
			heir.Replica, from.Replica, from.Damage.Reason, ErrDamaged)
	case from.Base == nil || from.Newest == nil:
		return nil, fmt.Errorf("replica %d cannot copy the log of replica %d, which is empty: %w",
			heir.Replica, from.Replica, ErrUnavailable)
	}
	base := from.Base
	return &Inheritance{
		heir: heir, from: from, next: base.NextOffset, clock: base.Clock, last: base.Index, term: base.Term,
	}, nil
}

// Compacted declares that the heir gets compacted segments that end at an offset. It must be called
// before any other method. The segments may reach beyond the survivor's log, if it had copied them
// for a snapshot. They are then the only copy of those records, so every later replica needs them.
func (i *Inheritance) Compacted(end id.Offset) { i.compactedEnd = end }

// Follows declares how many recoveries the partition has had, including this one, and how many of
// them came after the survivor was created. A survivor that is damaged or was given up may lack the
// gaps of earlier recoveries. The heir skips those too, so that it reuses no offset and no term.
func (i *Inheritance) Follows(recoveries, newer int) { i.recoveries, i.newer = recoveries, newer }

// Range returns the first and the last of the survivor's entries to Take.
func (i *Inheritance) Range() (first, last id.Index) { return i.from.First, i.from.Last }

// Birth is the state that the heir's log begins with.
func (i *Inheritance) Birth() (*Checkpoint, HardState) {
	return i.own(i.from.Base), HardState{Term: i.from.HardState.Term, Vote: i.from.Replica, Commit: i.from.Base.Index}
}

// Unfinished tells that an heir's log was begun with that of a survivor, and not ended.
func Unfinished(heir Recovered, survivor id.Replica) bool { return heir.HardState.Vote == survivor }

// own makes a checkpoint the heir's.
func (i *Inheritance) own(c *Checkpoint) *Checkpoint {
	own := *c
	own.Configuration, own.Nodes = Configuration{Voters: []id.Replica{i.heir.Replica}}, []Placed{i.heir}
	own.RequiredEnd = max(own.RequiredEnd, i.compactedEnd)
	return &own
}

// Newest is the newest checkpoint that the survivor made, as the heir's. It is the base if that
// checkpoint lists files of aborted ranges: the heir's replay writes its own.
func (i *Inheritance) Newest() *Checkpoint {
	if len(i.from.Newest.Aborted.Files) > 0 {
		return i.own(i.from.Base)
	}
	return i.own(i.from.Newest)
}

// Take turns the survivor's next entries into the heir's. It returns an error that unwraps to ErrDamaged where they do not
// follow what was taken before.
func (i *Inheritance) Take(entries []Entry) ([]Entry, error) {
	own := slices.Clone(entries)
	for k := range own {
		e := &own[k]
		if e.Index != i.last+1 {
			return nil, fmt.Errorf("the log of replica %d has a gap: entry %d directly follows entry %d: %w",
				i.from.Replica, e.Index, i.last, ErrDamaged)
		}
		i.last, i.term, i.clock = e.Index, e.Term, max(i.clock, e.AppendTime)
		first := i.next
		var err error
		if i.next, err = e.advance(i.next); err != nil {
			return nil, fmt.Errorf("replica %d: %w", i.from.Replica, err)
		}
		// The compacted end lies between committed batches. A batch that spans it was never committed,
		// nor was any later one, and their records must not supersede the compacted ones.
		i.diverged = i.diverged || e.Type == EntryBatch && first < i.compactedEnd && i.compactedEnd < i.next
		switch {
		case e.Type == EntryConfiguration:
			*e = Entry{Index: e.Index, Term: e.Term, Type: EntryEmpty}
		case e.Type == EntryBatch && i.diverged:
			e.Type, e.Payload = EntryGap, Gap{First: first, Next: i.next}.AppendTo(nil)
		}
	}
	return own, nil
}

// End is what finishes the inheritance once everything is taken: the gap, with the batches that are to follow it, and, when that
// is durable and not before, the hard state. A hard state alone would pass for a log that is whole.
//
// The last entry alone is of the heir's own term: once it is durable, so is everything before it, and the term tells that.
func (i *Inheritance) End(batches ...[]byte) (end []Entry, state HardState, err error) {
	if i.last != i.from.Last {
		return nil, state, fmt.Errorf("the copy of replica %d is incomplete: the original ends at entry %d, but the "+
			"copy ends at entry %d: %w",
			i.from.Replica, i.from.Last, i.last, ErrDamaged)
	}
	before := i.from.HardState.Term
	// Each recovery that the log contains has raised its last term by InheritedTerms.
	gaps := max(1, i.newer, i.recoveries-int(i.term/InheritedTerms))
	term, skipped := before+id.Term(gaps)*InheritedTerms, id.Offset(gaps)*InheritedOffsets
	known := max(i.next, i.compactedEnd)
	if known > math.MaxInt64-skipped || term > math.MaxInt32-InheritedTerms {
		return nil, state, fmt.Errorf("cannot recover from replica %d: its end offset %d or its term %d is too close "+
			"to the maximum value: %w",
			i.from.Replica, known, before, ErrUnavailable)
	}
	add := func(t EntryType, at id.Timestamp, payload []byte) {
		end = append(end, Entry{Index: i.last + 1 + id.Index(len(end)), Term: before, Type: t, AppendTime: at, Payload: payload})
	}
	if i.logStart > 0 {
		add(EntryLogStart, i.clock, binary.LittleEndian.AppendUint64(nil, uint64(i.logStart)))
	}
	gap := Gap{First: i.next, Next: known + skipped}
	add(EntryGap, i.clock, gap.AppendTo(nil))
	next := gap.Next
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		if err != nil {
			return nil, state, fmt.Errorf("%w: %w", ErrInvalidBatch, err)
		}
		own := slices.Clone(b)
		batch.Stamp(own, next, before)
		h.BaseOffset = next
		next = h.NextOffset()
		add(EntryBatch, i.clock, own)
	}
	if len(batches) > 0 {
		add(EntryEmpty, 0, nil)
	}
	last := &end[len(end)-1]
	last.Term = term
	return end, HardState{Term: term, Commit: last.Index}, nil
}
