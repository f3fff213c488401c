package planner

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Preview returns the planner's whole plan, not only its next step.
func (p *Planner) Preview(in *Input) partitions.MovePlan {
	var all partitions.MovePlan
	for _, at := range in.State.Partitions() {
		a, _ := in.State.Assignment(at)
		if !a.Moving() {
			continue
		}
		m := partitions.Move{Partition: at, Assigned: a.Version, To: nodesOf(a.Replicas), Why: in.State.Name(at) + " is being reassigned"}
		if stay, fresh := beforeMove(a); len(fresh) > 0 {
			m.From = nodesOf(stay)
		}
		all.Moving = append(all.Moving, m)
	}
	next, held := p.rearrange(in)
	all.Next, all.Held = movesOf(in.State, next), movesOf(in.State, held)
	for _, n := range in.State.NodeIDs() {
		if in.State.Nodes[n].State != catalog.Gone && !in.available(n) {
			all.Away = append(all.Away, n)
		}
	}
	return all
}

func movesOf(s *catalog.State, steps []Step) []partitions.Move {
	var all []partitions.Move
	for _, i := range steps {
		c := i.Command.(catalog.Assign)
		a, _ := s.Assignment(c.Partition)
		all = append(all, partitions.Move{Partition: c.Partition, Assigned: a.Version, From: nodesOf(a.Replicas), To: slices.Clone(c.Nodes), Why: i.Why})
	}
	return all
}
