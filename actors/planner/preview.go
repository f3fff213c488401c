package planner

import (
	"slices"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Preview returns the planner's whole plan, not only its next step. It leaves out deleted topics.
func (p *Planner) Preview(in *Input) partitions.MovePlan {
	all := partitions.MovePlan{Copied: in.copiedUrgently()}
	in = new(*in)
	in.liveOnly = true
	for at, a := range in.assignments {
		if !a.Moving() {
			continue
		}
		m := partitions.Move{Partition: at, Assigned: a.Version, To: nodesOf(a.Replicas), Why: in.State.Name(at) + " is being reassigned"}
		if stay, fresh := beforeMove(a); len(fresh) > 0 {
			m.From = nodesOf(stay)
		}
		for _, r := range incoming(a) {
			m.Bytes += in.toCopy(at, r.Replica)
		}
		all.Moving = append(all.Moving, m)
	}
	plan := p.rearrange(in, membership.Scope{})
	moves := map[id.Partition]bool{}
	for _, s := range slices.Concat(plan.urgent, plan.even) {
		moves[s.Command.(catalog.Assign).Partition] = true
	}
	leaders := slices.DeleteFunc(plan.leaders, func(s Step) bool { return moves[s.Command.(catalog.Assign).Partition] })
	if p.holdsBalance(in) {
		// Leaders come last, because the list lacks those of moving partitions, which the others rely on.
		all.Next, all.Held = in.movesOf(plan.rebuild, plan.required), in.movesOf(plan.urgent, plan.even, leaders)
	} else {
		all.Next = in.movesOf(plan.rebuild, plan.required, plan.urgent, leaders, plan.even)
	}
	repairs, crowded := p.repair(in)
	all.Next = append(in.movesOf(repairs), all.Next...)
	all.Crowded = slices.Compact(slices.Sorted(slices.Values(append(crowded, plan.crowded...))))
	for _, n := range in.State.NodeIDs() {
		if in.State.Nodes[n].State != catalog.Gone && !in.available(n) {
			all.Away = append(all.Away, n)
		}
	}
	return all
}

// copiedUrgently returns partitions.MovePlan.Copied.
func (in *Input) copiedUrgently() (bytes int64) {
	for _, a := range in.assignments {
		if in.Usage != nil && a.Moving() && in.urgencyOfRunning(a) > routine {
			for _, r := range incoming(a) {
				bytes += in.Usage.Copied[r.Replica]
			}
		}
	}
	return bytes
}

func (in *Input) movesOf(steps ...[]Step) []partitions.Move {
	var all []partitions.Move
	for _, s := range slices.Concat(steps...) {
		c := s.Command.(catalog.Assign)
		a, _ := in.State.Assignment(c.Partition)
		all = append(all, partitions.Move{
			Partition: c.Partition, Assigned: a.Version, From: nodesOf(a.Replicas), To: c.Nodes, Why: s.Why,
			Bytes: int64(len(in.receivers(s))) * in.usageOf(c.Partition).Bytes,
		})
	}
	return all
}
