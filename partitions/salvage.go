package partitions

import (
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Salvage is Inherit for a log whose base checkpoint may be lost, and in which gaps have replaced
// the lost entries. hasStateMachine is set for an internal partition.
//
// Replicas that join later replay the heir's log from its base, and must reach the heir's state. A
// checkpoint after a lost entry has state that no replay can reach, so:
//   - an ordinary partition drops that checkpoint, except for its log start. It keeps every record
//     that can be read. Queues redeliver what only the lost entries had acknowledged;
//   - an internal partition, whose records matter only for its state, starts at that checkpoint. It
//     ends before the next lost entry, because later commands may depend on that one.
func Salvage(log Log, lost []Hole, hasStateMachine bool, heir Placed) (*Inheritance, error) {
	from := log.Recovered()
	newest, tiered := from.Newest, from.TierState()
	if newest == nil || from.Damage != nil || len(lost) == 0 && from.Base != nil {
		return Inherit(from, heir)
	}
	switch {
	case hasStateMachine:
		base := *newest
		base.LogStart, base.Aborted = base.NextOffset, AbortedRanges{}
		from.Base, from.Newest, from.First = &base, &base, base.Index+1
		if n := slices.IndexFunc(lost, func(h Hole) bool { return h.Last > base.Index }); n >= 0 {
			from.Last = max(lost[n].First-1, base.Index)
		}
	case from.Base == nil:
		base, err := emptyBase(log)
		if err != nil {
			return nil, err
		}
		from.Base, from.Newest = base, base
	case lost[0].First <= newest.Index:
		from.Newest = from.Base
	}
	i, err := Inherit(from, heir)
	if err != nil {
		return nil, err
	}
	if i.tier = tiered; newest.LogStart > from.Newest.LogStart {
		i.logStart = newest.LogStart
	}
	return i, nil
}

// emptyBase returns a base checkpoint for a log that has lost its own. It has no producers or
// transactions: the replay restores those that the entries mention. Its queues start at the log start,
// so that a record counts as finished only if a replayed entry says so.
func emptyBase(log Log) (*Checkpoint, error) {
	found := log.Recovered()
	if found.Newest.Index < found.First {
		return found.Newest, nil
	}
	base := &Checkpoint{Index: found.First - 1, Term: found.Terms[0].Term, TracksGaps: found.Newest.TracksGaps}
	front, err := frontOffset(log)
	if err != nil {
		return nil, err
	}
	base.NextOffset, base.LogStart = front, min(front, found.Newest.LogStart)
	base.Queues, err = restartQueues(found.Newest.Queues, base.LogStart)
	return base, err
}

// restartQueues returns an encoded queues.Table with the same queues, which have delivered nothing
// from start on.
func restartQueues(encoded []byte, start id.Offset) ([]byte, error) {
	known, err := queues.ParseTable(encoded)
	var restarted queues.Table
	for _, s := range known.States {
		restarted.States = append(restarted.States, &queues.State{Queue: s.Queue, Next: start})
	}
	return restarted.Encode(), err
}

// salvageScanBytes is how much of the log is read at once to find its first offset.
const salvageScanBytes = 1 << 20

// frontOffset returns the next offset before the first entry of a log.
func frontOffset(log Log) (id.Offset, error) {
	found := log.Recovered()
	for next := found.First; next <= found.Last; {
		entries, err := log.Entries(next, found.Last+1, salvageScanBytes)
		if err != nil {
			return 0, err
		}
		for i := range entries {
			if s, ok, err := entries[i].Span(); ok || err != nil {
				return s.First, err
			}
		}
		next += id.Index(len(entries))
	}
	return found.Newest.NextOffset, nil
}
