package partitions

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// Inheritance converts the log of a surviving replica into the log of a new replica, the heir,
// which is the sole voter. It is the last step when an operator recovers a partition that has
// permanently lost its majority (see catalog.Recovery).
//
// All of the survivor's entries are kept, even beyond its commit index. The lost majority may have
// acknowledged them, and if not, their outcome was at worst unknown.
//
// Entries that only the other replicas had are lost, and their number is unknown. So the log ends
// with a gap that covers every offset they can have assigned, and no offset is reused. The heir's
// terms are higher than any that they can have reached, so a client that has seen the heir ignores
// a stale leader among them.
//
// A replica that is not a voter in its applied configuration may lack the gap of an earlier
// recovery, so Survivor rejects it. If PlanRecovery has to choose one, Follows makes the heir skip
// that gap too.
//
// Configuration changes become empty entries. From its first checkpoint on, the heir is the only
// member of its configuration. Tier entries become empty too, and the heir starts with the tier state
// of the survivor's checkpoints: a later one may not have been committed, and its segment be deleted.
//
// An heir is unfinished until the hard state from End is durable. Until then its stored vote is for
// the survivor, which never happens otherwise. An unfinished copy is resumed, which is safe because
// its source no longer changes.
type Inheritance struct {
	heir  Placed
	from  Recovered
	next  id.Offset // the next offset after the entries taken so far
	clock id.Timestamp
	last  id.Index // the last entry taken
	// compactedEnd is that of the survivor's manifest, which the heir gets too.
	compactedEnd id.Offset
	tier         tier.State
	// diverged is set from the first entry on that contradicts the compacted data.
	diverged bool
	// term is that of the last entry taken.
	term id.Term
	// logStart is a log start that only a discarded checkpoint has (see Salvage), or 0. End appends
	// an entry that sets it.
	logStart id.Offset
	// recoveries and newer are set by Follows.
	recoveries, newer int
}

// Assumed limits on how far the lost replicas can have advanced without the survivor.
const (
	// InheritedOffsets lasts more than ten months at ten million records per second.
	InheritedOffsets = id.RecoveryGap
	// InheritedTerms lasts half a year at one election per second. A batch header has 31 bits for
	// the term.
	InheritedTerms = 1 << 24
)

// Between returns the number of offsets in [start, end), not counting those that a recovery
// skipped.
func Between(start, end id.Offset) int64 { return id.Between(start, end) }

// Inherit starts an Inheritance from a survivor's recovered log. It returns ErrDamaged if the log
// is damaged, and ErrUnavailable if it is empty.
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
		tier: from.TierState(),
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

// Birth returns the initial state of the heir's log.
func (i *Inheritance) Birth() (*Checkpoint, HardState) {
	return i.forHeir(i.from.Base), HardState{Term: i.from.HardState.Term, Vote: i.from.Replica, Commit: i.from.Base.Index}
}

// Unfinished reports whether an heir's log is an incomplete copy of a survivor's.
func Unfinished(heir Recovered, survivor id.Replica) bool { return heir.HardState.Vote == survivor }

// forHeir returns a copy of a checkpoint with the heir's configuration.
func (i *Inheritance) forHeir(c *Checkpoint) *Checkpoint {
	forHeir := *c
	forHeir.Configuration, forHeir.Nodes = Configuration{Voters: []id.Replica{i.heir.Replica}}, []Placed{i.heir}
	forHeir.RequiredEnd = max(forHeir.RequiredEnd, i.compactedEnd)
	forHeir.Tier = i.tier
	return &forHeir
}

// Newest returns the survivor's newest checkpoint, converted for the heir. It returns the base
// instead if that checkpoint lists files of aborted ranges, because the heir's replay writes its
// own.
func (i *Inheritance) Newest() *Checkpoint {
	if len(i.from.Newest.Aborted.Files) > 0 {
		return i.forHeir(i.from.Base)
	}
	return i.forHeir(i.from.Newest)
}

// Take converts the survivor's next entries into the heir's. The error unwraps to ErrDamaged if
// they do not follow the entries taken before.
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
		if i.next, err = e.Advance(i.next); err != nil {
			return nil, fmt.Errorf("replica %d: %w", i.from.Replica, err)
		}
		// The compacted end lies between committed batches. A batch that spans it was never committed,
		// nor was any later one, and their records must not supersede the compacted ones.
		i.diverged = i.diverged || e.Type == EntryBatch && first < i.compactedEnd && i.compactedEnd < i.next
		switch {
		case e.Type == EntryConfiguration || e.Type == EntryTier:
			*e = Entry{Index: e.Index, Term: e.Term, Type: EntryEmpty}
		case e.Type == EntryRedate:
			i.clock = e.AppendTime
		case e.Type == EntryBatch && i.diverged:
			e.Type, e.Payload = EntryGap, Gap{First: first, Next: i.next}.AppendTo(nil)
		}
	}
	return own, nil
}

// End finishes the inheritance after all entries are taken. It returns the final entries (the gap,
// followed by the given batches) and the hard state. The caller must write the hard state only
// after the entries are durable, because it marks the log as complete.
//
// Only the last entry has the heir's own term. So an entry of that term proves that all earlier
// ones are durable.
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
	known := max(i.next, i.compactedEnd, i.tier.End)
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
