package groups

import (
	"slices"

	"troupe/partitions/internal/streams"
)

// Members report how far their local state has got. These offsets only guide the assignor, so they are
// not replicated, and those beyond the limits are ignored.

// The max number of offsets that are kept for one group, and for all groups of a coordinator.
const (
	maxGroupTaskOffsets = 2 * streams.MaxTasks
	maxTaskOffsets      = 1_000_000
)

// findOffsets returns the offsets of the tasks in a topology, ordered by task.
func findOffsets(topology *Topology, named []NamedOffset) (offsets []TaskOffset) {
	for _, o := range named[:min(len(named), streams.MaxTasks)] {
		if s, found := topology.Find(o.Subtopology); found && o.Partition >= 0 {
			offsets = append(offsets, TaskOffset{Task: Task{Subtopology: s, Partition: o.Partition}, Offset: o.Offset})
		}
	}
	slices.SortStableFunc(offsets, func(a, b TaskOffset) int { return a.Compare(b.Task) })
	return slices.CompactFunc(offsets, func(a, b TaskOffset) bool { return a.Task == b.Task })
}

// keepOffsets stores the offsets in a heartbeat.
func (c *Coordinator) keepOffsets(g *activeGroup, a *memberSession, topology *Topology, q *StreamsBeat) {
	if q.Offsets != nil {
		c.replaceOffsets(g, &a.offsets.Offsets, findOffsets(topology, *q.Offsets))
	}
	if q.EndOffsets != nil {
		c.replaceOffsets(g, &a.offsets.EndOffsets, findOffsets(topology, *q.EndOffsets))
	}
}

// forgetOffsets drops the offsets of a member of any group.
func (c *Coordinator) forgetOffsets(g *activeGroup, a *memberSession) {
	if g.streams != nil {
		c.replaceOffsets(g, &a.offsets.Offsets, nil)
		c.replaceOffsets(g, &a.offsets.EndOffsets, nil)
	}
}

func (c *Coordinator) replaceOffsets(g *activeGroup, kept *[]TaskOffset, next []TaskOffset) {
	more := len(next) - len(*kept)
	if g.streams.numOffsets+more > maxGroupTaskOffsets || c.numTaskOffsets+more > maxTaskOffsets {
		next, more = nil, -len(*kept)
	}
	*kept = next
	g.streams.numOffsets += more
	c.numTaskOffsets += more
}
