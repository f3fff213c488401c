package offline

import (
	"errors"
	"fmt"
	"math"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// ErrBeyondRepair means that even accepting the loss would not make the log usable. The wrapping
// error says why, and what to do.
var ErrBeyondRepair = errors.New("the log cannot be repaired")

// ErrHasPeers means that the loss is not accepted, because a running broker can fetch the lost data
// from other replicas. It is always combined with ErrBeyondRepair.
var ErrHasPeers = errors.New("other replicas may still have the lost data")

// Hole is a range of lost entries and their offsets.
type Hole struct {
	From, To id.Index
	Offsets  partitions.Gap
	// Exact is set if the entries used exactly these offsets. Otherwise their end is unknown, and
	// Offsets.Next is an upper bound.
	Exact bool
}

// Loss describes what a repair must give up. The package comment explains why no offset is reused.
type Loss struct {
	Holes []Hole // ascending; the last one may extend past the known end of the log
	// Folded is set if the newest checkpoint is at or after the end of every hole, so that records
	// are lost but no state.
	Folded bool
	// Compacted is nil if the replica has no compacted segments.
	Compacted *CompactedLoss
	// TierEnd is the offset below which a hole costs no records, because they are in the bucket.
	TierEnd id.Offset

	base  *partitions.Checkpoint // what the log continues from; nil if that does not verify, though the log starts right after it
	first id.Index
	state partitions.HardState
}

// Bounds on what lost entries can have used.
const (
	// maxEntryOffsets is the max number of offsets in one entry: a batch's record count has 31
	// bits.
	maxEntryOffsets = 1 << 31
	// ForgottenEntries is the max number of entries in one group commit (see
	// replica.Limits.UncommittedBytes). That many may have been acknowledged without a trace in
	// any other frame or slot.
	ForgottenEntries = 64 << 20 / batch.HeaderSize
)

// maxForgotten returns how many entries may have been acknowledged beyond the last trace of them.
func (i *Inspection) maxForgotten() int64 {
	if i.JournalLost {
		return ForgottenEntries + journalEntries
	}
	return ForgottenEntries
}

// Loss returns what a repair must give up. The error unwraps to ErrBeyondRepair if that would not
// suffice.
func (i *Inspection) Loss() (*Loss, error) {
	if err := i.beyondRepair(); err != nil {
		return nil, err
	}
	if err := i.hasPeers(); err != nil {
		return nil, err
	}
	return i.planLoss()
}

// planLoss is Loss for a log that is not beyond repair, whether or not it has peers.
func (i *Inspection) planLoss() (*Loss, error) {
	l := &Loss{TierEnd: i.Tier.End}
	l.findBase(i)
	if l.base == nil && i.headless || !l.hasValidBase(i) {
		return nil, fmt.Errorf("%s: %w: both the first segments and the base checkpoint are missing; "+
			"restore one of the two from a backup of the directory, or delete and recreate the topic",
			i.Stored, ErrBeyondRepair)
	}
	forgotten := l.findHoles(i)
	var err error
	if l.Compacted, err = i.compactedLoss(l.Holes); err != nil {
		return nil, err
	}
	if err := l.assignOffsets(i, forgotten); err != nil {
		return nil, err
	}
	last := i.verdict.Last
	l.Folded = true
	for _, h := range l.Holes {
		last = max(last, h.To)
		l.Folded = l.Folded && h.To <= i.newest.Index
	}
	l.state = l.hardState(i, last, forgotten)
	return l, nil
}

// CompactedEnd returns the compacted end after the repair, or 0. A hole costs no records below it.
func (l *Loss) CompactedEnd() id.Offset {
	if l.Compacted == nil {
		return 0
	}
	return l.Compacted.End
}

// beyondRepair returns an error if the log must be left as it is.
func (i *Inspection) beyondRepair() error {
	reject := func(format string, values ...any) error {
		return fmt.Errorf("%s: %w: %s", i.Stored, ErrBeyondRepair, fmt.Sprintf(format, values...))
	}
	switch health := i.Health(); {
	case health == HealthNewer:
		return reject("it was written by a newer version of Troupe; use that version")
	case i.Stored.Missing:
		return reject("the replica's directory is missing, so its end offset is unknown; " +
			"restore the directory from a backup, or delete the topic and create a new one")
	case i.slot.Phase == format.PhaseEmpty && (health == HealthHole || i.JournalLost):
		return fmt.Errorf("%s: this replica has not received its first snapshot from the leader yet: %w: %w", i.Stored, ErrBeyondRepair, ErrHasPeers)
	case i.newest == nil:
		return reject("no valid checkpoint exists, so the partition's replicas are unknown; " +
			"restore a checkpoint from a backup of the directory, or delete and recreate the topic")
	case health == HealthWrong:
		return reject("the log is inconsistent although its checksums are valid, so the disk is not the cause; " +
			"keep the files and report this as a bug")
	}
	if i.slot.Phase == format.PhaseInstalling {
		return fmt.Errorf("%s: a snapshot from another replica was being installed: %w: %w",
			i.Stored, ErrBeyondRepair, ErrHasPeers)
	}
	return nil
}

// hasPeers returns an error unless the replica is known to be the only one of its partition.
func (i *Inspection) hasPeers() error {
	c := i.newest.Configuration
	if i.lastConfChange > i.newest.Index || len(c.Voters) != 1 || c.Voters[0] != i.Stored.Replica || len(c.Outgoing)+len(c.Learners)+len(c.LearnersNext) > 0 {
		return fmt.Errorf("%s: the partition has other replicas, or had them earlier: %w: %w", i.Stored, ErrBeyondRepair, ErrHasPeers)
	}
	return nil
}

// findBase finds the checkpoint that the log continues from: the lowest valid one before the first
// segment that no DropFront has made obsolete.
func (l *Loss) findBase(i *Inspection) {
	if len(i.segmentFiles) > 0 {
		l.first = i.segmentFiles[0].first
	}
	for _, found := range i.Checkpoints {
		c := found.Checkpoint
		if c == nil || c.Index < i.dropped() || l.first != 0 && c.Index >= l.first {
			continue
		}
		if l.base == nil || c.Index < l.base.Index {
			l.base = c
		}
	}
	if l.base != nil {
		l.first = l.base.Index + 1
	}
}

// hasValidBase reports whether starting at l.base skips no record above the log start. That holds
// if it is the base of the last DropFront, the log's initial checkpoint, or at a low enough offset.
func (l *Loss) hasValidBase(i *Inspection) bool {
	switch b := l.base; {
	case b != nil && i.dropped() != 0 && b.Index > i.dropped():
		return false // the log would not start where the name of its corrupt base file says
	case b == nil, b.Index == i.dropped(), b.NextOffset <= max(i.newest.LogStart, i.Compacted.End(), i.savedTier().End):
		return true
	default:
		return len(i.segmentFiles) > 0 && i.segmentFiles[0].first == b.Index+1
	}
}

// findHoles lists the missing entries: before the accepted runs, between them, and after them up to
// the highest index known to have existed. It reports whether even more entries may have existed.
// In that case the log ends with a hole, of at least one entry.
func (l *Loss) findHoles(i *Inspection) (forgotten bool) {
	next := l.first
	hole := func(to id.Index) {
		for next <= to {
			end := to
			for _, c := range i.Checkpoints { // split the hole, since a restart from the checkpoint needs a gap to end there
				if c.Checkpoint != nil && c.Checkpoint.Index >= next {
					end = min(end, c.Checkpoint.Index)
				}
			}
			l.Holes = append(l.Holes, Hole{From: next, To: end})
			next = end + 1
		}
	}
	for _, r := range i.accepted {
		if r.Last < r.First {
			continue
		}
		hole(r.First - 1)
		next = r.Last + 1
	}
	tail := max(i.slot.Durable, i.slot.HardState.Commit, i.newest.Index, i.verdict.Durable)
	forgotten = next <= tail || i.slot.Replica != i.Stored.Replica || i.JournalLost
	if forgotten {
		hole(max(tail, next))
	}
	return forgotten
}

// assignOffsets gives each hole the offsets from the end of what precedes it to the start of the
// next batch or checkpoint. If there is none, the hole gets the most offsets that its entries can
// have used.
func (l *Loss) assignOffsets(i *Inspection, forgotten bool) error {
	at := id.Offset(-1) // not known
	if l.base != nil {
		at = l.base.NextOffset
	}
	for n := range l.Holes {
		h := &l.Holes[n]
		for k, r := range i.accepted {
			if r.Last < h.From && i.contents[k].hasOffsets {
				at = max(at, i.contents[k].next)
			}
		}
		for _, c := range i.Checkpoints {
			if c.Checkpoint != nil && c.Checkpoint.Index < h.From {
				at = max(at, c.Checkpoint.NextOffset)
			}
		}
		next, known := i.offsetAfter(h.To)
		if !known {
			entries := int64(h.To - h.From + 1)
			if forgotten && n == len(l.Holes)-1 {
				entries += i.maxForgotten()
			}
			used := max(at, l.CompactedEnd(), l.TierEnd)
			if at < 0 || entries > (math.MaxInt64-int64(used))/maxEntryOffsets {
				return fmt.Errorf("%s: %w: cannot assign offsets after the lost entries %d to %d",
					i.Stored, ErrBeyondRepair, h.From, h.To)
			}
			next = used + id.Offset(entries)*maxEntryOffsets
		}
		if at < 0 {
			at = next               // before all known offsets, where no client reads
			if l.Compacted != nil { // except for the next pass, which needs an entry for every offset
				at = min(next, max(l.Compacted.End, i.LogStart))
			}
			if end := i.savedTier().End; end > 0 { // clients read the log from there on
				at = min(at, max(end, i.LogStart))
			}
		}
		if next < at {
			return fmt.Errorf("%s: %w: offsets decrease: entry %d ends at offset %d, but entry %d starts at offset %d; "+
				"keep the files and report this as a bug",
				i.Stored, ErrBeyondRepair, h.To, next, h.From, at)
		}
		h.Offsets, h.Exact = partitions.Gap{First: at, Next: next}, known
		at = next
	}
	return nil
}

// offsetAfter returns the log's next offset after entry index, according to the nearest later
// batch, gap or checkpoint.
func (i *Inspection) offsetAfter(index id.Index) (next id.Offset, known bool) {
	var by id.Index // the entry that next comes from
	for k, r := range i.accepted {
		if c := &i.contents[k]; r.First > index && c.hasOffsets && !known {
			next, by, known = c.base, c.at, true
		}
	}
	for _, f := range i.Checkpoints {
		if c := f.Checkpoint; c != nil && c.Index >= index && (!known || c.Index < by) {
			next, by, known = c.NextOffset, c.Index, true
		}
	}
	return next, known
}

// hardState returns the hard state after the repair. The replica is the only voter, so its whole
// log is committed and it can only have voted for itself. If the term may have been lost, it is
// raised above every term in which a client can have had a response. Each of those terms left an
// entry, which bounds their number.
func (l *Loss) hardState(i *Inspection, last id.Index, forgotten bool) partitions.HardState {
	state := i.slot.HardState
	for _, t := range i.verdict.Terms {
		state.Term = max(state.Term, t.Term)
	}
	state.Term = max(state.Term, i.newest.Term)
	if forgotten {
		state.Term += id.Term(i.maxForgotten())
		for _, h := range l.Holes {
			state.Term += id.Term(h.To - h.From + 1)
		}
	}
	if state.Term != i.slot.HardState.Term {
		state.Vote = 0
	}
	state.Commit = last
	return state
}
