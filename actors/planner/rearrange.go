package planner

import (
	"fmt"
	"math"
	"slices"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recentRecords is for how many of the catalog's records a moved replica counts as recent.
const recentRecords = 1000

// arrangement is the way from the current assignments to the ideal placement, by priority.
type arrangement struct {
	rebuild  []Step // off brokers that are lost
	required []Step // off draining brokers, and then changes of the replication factor
	// The others are for balance.
	urgent  []Step // for racks and disk space
	leaders []Step // copy nothing; a partition may also be in urgent or even
	even    []Step

	crowded []id.Node
}

// holdsBalance reports whether moves for balance wait for an operator. They do while a broker is
// away, since it may come back.
func (p *Planner) holdsBalance(in *Input) bool {
	dead := p.dead(in)
	return in.BalancingOff || len(in.sites(func(n id.Node) bool { return !slices.Contains(dead, n) && !in.available(n) })) > 0
}

// rearrange plans within a scope.
func (p *Planner) rearrange(in *Input, scope membership.Scope) arrangement {
	dead := p.dead(in)
	sites := in.targets(dead)
	changes := membership.Plan(sites, p.current(in, sites, dead), scope)
	all := arrangement{crowded: changes.Crowded}
	var resize, deleted []Step
	brokers := countNotDraining(sites)
	for _, c := range changes.Required {
		a, _ := in.State.Assignment(c.Partition)
		from, name := nodesOf(a.Replicas), in.State.Name(c.Partition)
		if len(c.Nodes)%2 == 0 && !a.Pinned || len(c.Nodes) < min(len(from), p.wanted(in, c.Partition, a, brokers)) {
			continue
		}
		command := catalog.Assign{Partition: c.Partition, Nodes: c.Nodes, Replace: replaced(a, dead), If: a.Version, Pinned: a.Pinned}
		leaves := p.leaves(in, from, dead)
		switch step := (Step{command, fmt.Sprintf("%v moves off broker %v", name, leaves)}); {
		case in.deleted(c.Partition.Topic):
			deleted = append(deleted, step)
		case leaves == 0:
			step.Why = fmt.Sprintf("%v changes its replication factor from %d to %d", name, len(from), len(c.Nodes))
			resize = append(resize, step)
		case len(command.Replace) > 0 || !in.available(leaves):
			all.rebuild = append(all.rebuild, step)
		default:
			all.required = append(all.required, step)
		}
	}
	all.required = slices.Concat(all.required, deleted, resize)
	for _, c := range changes.Leaders {
		all.leaders = append(all.leaders, in.balanceStep(c))
	}
	for _, c := range changes.Moves {
		if c.Aim <= membership.AimSpace {
			all.urgent = append(all.urgent, in.balanceStep(c))
		} else {
			all.even = append(all.even, in.balanceStep(c))
		}
	}
	return all
}

// current returns all partitions as placement sees them.
func (p *Planner) current(in *Input, sites []membership.Site, dead []id.Node) []membership.Assignment {
	_, count := in.State.Count()
	all := make([]membership.Assignment, 0, count+count/8)
	brokers := countNotDraining(sites)
	var down []id.Node
	for _, s := range sites {
		if s.Down {
			down = append(down, s.Node)
		}
	}
	moving, deletedSlots := false, p.deletedSlots(in)
	for at, a := range in.assignments {
		deleted := in.deleted(at.Topic)
		if deleted && (deletedSlots <= 0 || a.Moving() || p.leaves(in, nodesOf(a.Replicas), dead) == 0) {
			continue
		}
		moving = moving || a.Moving()
		one := in.describe(at, a)
		one.Busy = a.Moving() || slices.ContainsFunc(a.Replicas, in.awaitsRegistration) ||
			len(dead) > 0 && !in.expendable(a, replaced(a, dead))
		if !one.Busy {
			one.Replicas = p.wanted(in, at, a, brokers)
		}
		one.Pinned = a.Pinned || len(replaced(a, down)) > 0 // it needs all of its available replicas
		if deleted && !one.Busy {
			one.Pinned, deletedSlots = true, deletedSlots-1
		}
		one.Recent = in.State.Version-a.Version < recentRecords &&
			slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return !slices.Contains(a.Founders, r) })
		if at == catalog.Partition() && len(a.Replicas) == 1 {
			one.Recent, one.Version = true, math.MaxInt64 // it moves last, because all other moves depend on it
		}
		all = append(all, one)
	}
	// Running moves keep changing the totals, and each change of the catalog's leader interrupts them.
	own := slices.IndexFunc(all, func(a membership.Assignment) bool { return a.Partition == catalog.Partition() })
	if moving && own >= 0 {
		all[own].Pinned = true
	}
	return all
}

// wanted returns how many replicas a partition should have.
func (p *Planner) wanted(in *Input, at id.Partition, a catalog.Assignment, brokers int) int {
	if in.deleted(at.Topic) {
		// Only live topics can forbid a drain, so a deleted one shrinks to fit the brokers that stay.
		if stay := countNotDraining(in.sites(func(id.Node) bool { return true })); 0 < stay && stay < len(a.Replicas) {
			return (stay - 1) | 1
		}
	}
	if a.Pinned {
		return max(len(a.Replicas), min(len(a.Replicas)|1, brokers)) // an even number grows when it can
	}
	return p.replicationFactor(in, at, len(a.Replicas), brokers)
}

// balanceStep returns the step for a change that is not required.
func (in *Input) balanceStep(c membership.Change) Step {
	a, _ := in.State.Assignment(c.Partition)
	name := in.State.Name(c.Partition)
	step := Step{Command: catalog.Assign{Partition: c.Partition, Nodes: c.Nodes, If: a.Version}}
	switch {
	case c.Aim == membership.AimTraffic:
		step.Why = fmt.Sprintf("the preferred leader of %v changes to broker %v to spread write traffic", name, c.Nodes[0])
	case len(in.receivers(step)) == 0:
		step.Why = fmt.Sprintf("the preferred leader of %v changes to broker %v to balance leadership", name, c.Nodes[0])
	case c.Aim == membership.AimRacks:
		step.Why = name + " is reassigned to spread its replicas over racks"
	case c.Aim == membership.AimSpace:
		step.Why = name + " is reassigned to free disk space"
	case c.Aim == membership.AimTopic:
		step.Why = name + " is reassigned to spread its topic evenly"
	default:
		step.Why = name + " is reassigned to even out replica counts"
	}
	return step
}

// substitute finds other brokers for the replicas that the commands replace, and sets the commands'
// Nodes. It drops the steps for which no available broker has room. All other replicas stay.
func (in *Input) substitute(steps []Step, sites []membership.Site) (found []Step) {
	if len(steps) == 0 {
		return nil
	}
	for i := range sites {
		sites[i].Full, sites[i].Draining = sites[i].Full || sites[i].Draining, false
	}
	byPartition := map[id.Partition]Step{}
	for _, s := range steps {
		byPartition[s.Command.(catalog.Assign).Partition] = s
	}
	var current []membership.Assignment
	for at, a := range in.assignments {
		one := in.describe(at, a)
		command, changes := byPartition[at].Command.(catalog.Assign)
		one.Pinned, one.Busy = true, !changes
		for i, r := range a.Replicas {
			if slices.Contains(command.Replace, r.Replica) {
				one.Nodes[i] = 0 // not a site, so it counts as lost
			}
		}
		current = append(current, one)
	}
	for _, c := range membership.Plan(sites, current, membership.Scope{RequiredOnly: true}).Required {
		step := byPartition[c.Partition]
		if command := step.Command.(catalog.Assign); len(c.Nodes) == len(command.Nodes) {
			command.Nodes = c.Nodes
			found = append(found, Step{command, step.Why})
		}
	}
	return found
}
