package planner

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// lostBrokers lists the brokers that are dead, or down and draining. One that was never registered cannot be
// drained, and counts as if it were.
func (p *Planner) lostBrokers(in *Input) []id.Node {
	lost := p.dead(in)
	for _, n := range append(in.State.NodeIDs(), in.unregisteredAway()...) {
		if node := in.State.Nodes[n]; (node == nil || node.State == catalog.Draining) && in.awayFor(n, p.CancelAfter) {
			lost = append(lost, n)
		}
	}
	return slices.DeleteFunc(lost, in.available)
}

// redirect changes the moves that cancel cannot end: those that wait for a lost broker, and rebuilds
// whose target has run out of space.
func (p *Planner) redirect(in *Input) []Step {
	lost, overflow := p.lostBrokers(in), in.overflow()
	var all, elsewhere []Step
	for at, a := range in.assignments {
		if !a.Moving() {
			continue
		}
		gone, why := replaced(a, lost), "is lost"
		if len(gone) == 0 && len(a.Ruined) > 0 && !a.Pinned {
			for _, r := range incoming(a) {
				if overflow[r.Replica] || in.fullFor(r.Node, p.CancelAfter) {
					gone, why = append(gone, r.Replica), "has no room"
				}
			}
		}
		if len(gone) == 0 {
			continue
		}
		command := catalog.Assign{Partition: at, Nodes: nodesOf(a.Replicas), If: a.Version, Pinned: a.Pinned}
		switch name := in.State.Name(at); {
		case in.replaceableInMove(a, gone):
			command.Replace = gone
			elsewhere = append(elsewhere, Step{command, name + " moves to another broker: the target of its reassignment " + why})
		case shrinks(a) && 2*len(gone) >= len(a.Replicas):
			command.Nodes = nodesOf(slices.Concat(a.Leaving, a.Replicas))
			all = append(all, Step{command, name + " stays on its current brokers (reassignment cancelled): the replicas " +
				"that were to remain are lost"})
		}
	}
	return append(all, in.substitute(elsewhere, in.targets(lost))...)
}

// replaceableInMove reports whether a moving partition can do without some of its assigned replicas.
//
// The planner does not know which replicas vote. So it relies only on those that the move keeps,
// which vote at each of its steps. They must be a majority of the new voters, and of the old ones too
// if one of those is to be replaced.
func (in *Input) replaceableInMove(a catalog.Assignment, gone []id.Replica) bool {
	old := func(r id.Replica) bool { return a.Fresh == 0 || r < a.Fresh }
	kept, voters := 0, len(a.Replicas)
	for _, r := range a.Replicas {
		if old(r.Replica) && in.available(r.Node) && !in.Lost[r.Replica] {
			kept++
		}
	}
	if slices.ContainsFunc(gone, old) {
		before := slices.DeleteFunc(a.All(), func(r partitions.Placed) bool { return !old(r.Replica) })
		voters = max(voters, len(before))
	}
	return 2*kept > voters && len(a.Leaving)+len(gone) <= catalog.MaxLeaving
}

// shrinks reports whether a move only removes replicas, all of which can return.
func shrinks(a catalog.Assignment) bool {
	return a.Fresh == 0 && len(a.Leaving) > 0 && len(a.Ruined) == 0 && (a.Pinned || len(a.All())%2 == 1)
}
