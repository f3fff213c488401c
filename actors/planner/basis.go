package planner

import (
	"maps"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// basis is the part of an Input that assignments depend on. It is a cache key: computing them takes
// milliseconds and megabytes per thousand partitions, and in most rounds nothing has changed.
//
// Invariant: Planner.assign returns the same result for inputs with the same basis.
type basis struct {
	state      *catalog.State // immutable, so the same pointer is the same state
	usage      *Usage         // likewise
	off        bool           // Input.BalancingOff
	brokers    []condition    // the registered ones first
	lost       map[id.Replica]bool
	leaderless map[id.Partition]bool
}

// condition is a broker's state, with its durations reduced to whether they have passed each
// threshold.
type condition struct {
	node                              id.Node
	available                         bool
	away, awayToCancel, awayToReplace bool
	full, fullToCancel                bool
}

func (p *Planner) basisOf(in *Input) basis {
	b := basis{
		state: in.State, usage: in.Usage, off: in.BalancingOff,
		lost: maps.Clone(in.Lost), leaderless: maps.Clone(in.Leaderless),
	}
	for _, n := range append(in.State.NodeIDs(), in.unregisteredAway()...) {
		b.brokers = append(b.brokers, condition{
			node: n, available: in.available(n),
			away: in.awayFor(n, 0), awayToCancel: in.awayFor(n, p.CancelAfter), awayToReplace: in.awayFor(n, p.ReplaceAfter),
			full: in.full(n), fullToCancel: in.fullFor(n, p.CancelAfter),
		})
	}
	return b
}

func (b basis) equal(other basis) bool {
	return b.state == other.state && b.usage == other.usage && b.off == other.off &&
		slices.Equal(b.brokers, other.brokers) && maps.Equal(b.lost, other.lost) &&
		maps.Equal(b.leaderless, other.leaderless)
}
