package planner

import (
	"maps"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// basis is everything of an Input that the assignments of partitions are decided on. Deciding takes milliseconds and megabytes for each thousand
// partitions, and in most rounds nothing has changed.
//
// Invariant: Planner.assign returns the same for inputs of the same basis.
type basis struct {
	state      *catalog.State // immutable, so the same pointer is the same state
	brokers    []condition    // in the order of their ids
	lost       map[id.Replica]bool
	leaderless map[id.Partition]bool
}

// condition is how a broker is, with its times reduced to whether they have passed a limit.
type condition struct {
	here                              bool
	away, awayToCancel, awayToReplace bool
	full, fullToCancel                bool
}

func (p *Planner) basisOf(in *Input) basis {
	b := basis{state: in.State, lost: maps.Clone(in.Lost), leaderless: maps.Clone(in.Leaderless)}
	for _, n := range in.State.NodeIDs() {
		b.brokers = append(b.brokers, condition{
			here: in.here(n),
			away: in.gone(n, 0), awayToCancel: in.gone(n, p.CancelAfter), awayToReplace: in.gone(n, p.ReplaceAfter),
			full: in.full(n), fullToCancel: in.fullFor(n, p.CancelAfter),
		})
	}
	return b
}

func (b basis) equal(other basis) bool {
	return b.state == other.state && slices.Equal(b.brokers, other.brokers) && maps.Equal(b.lost, other.lost) &&
		maps.Equal(b.leaderless, other.leaderless)
}
