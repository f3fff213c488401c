package planner

import (
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Planner has the settings by which the catalog's next commands are decided. Next gives the order in which that is done.
type Planner struct {
	Moves        int           // partitions on the move at one time
	CancelAfter  time.Duration // how long a broker may be away, or its disk full, before moves to it are taken back
	ReplaceAfter time.Duration // how long a broker may be away before its replicas are made anew elsewhere
	RaiseAfter   time.Duration // how long every broker must have known a feature level before the cluster is at it

	settled basis // on which there was last nothing to assign
}

// Step is a command for the catalog, and the reason for it as a sentence for operators.
type Step struct {
	Command catalog.Command
	Why     string
}

// Next returns the commands that bring the cluster one step on, in the order of their urgency. There are none when all is well, or when
// nothing more can be done now.
//
// Brokers are enlisted first, then the feature level rises, then moves that may never end are taken back. Repair comes before growth, and
// growth before balance. At most Moves partitions move at one time.
func (p *Planner) Next(in *Input) []Step {
	if enlist := p.enlist(in); len(enlist) > 0 {
		return enlist // placement needs to know them
	}
	if raise := p.raise(in); len(raise) > 0 {
		return raise
	}
	now := p.basisOf(in)
	if now.equal(p.settled) {
		return nil
	}
	steps := p.assign(in)
	if len(steps) == 0 && now.equal(p.basisOf(in)) { // a link may have begun or ended meanwhile
		p.settled = now
	}
	return steps
}

// assign returns the next changes to where partitions live. It looks at all of them.
func (p *Planner) assign(in *Input) []Step {
	if cancelled := p.cancel(in); len(cancelled) > 0 {
		return cancelled
	}
	free := p.Moves - onTheMove(in.State)
	repairs := p.repair(in)
	if len(repairs) > 0 {
		return repairs[:min(len(repairs), max(free, 1))] // a partition that waits for the dead must not wait for the living
	}
	if free <= 0 {
		return nil
	}
	moves, _ := p.rearrange(in)
	return moves[:min(len(moves), free)]
}

func onTheMove(s *catalog.State) (n int) {
	for t := range s.Topics.Values() {
		for _, a := range t.Partitions {
			if a.Moving() {
				n++
			}
		}
	}
	return n
}

// enlist puts brokers into the catalog that are new there, or whose rack or known feature levels have changed. A broker that does not know
// the cluster's level is left out: it could not follow the catalog.
func (p *Planner) enlist(in *Input) []Step {
	var all []Step
	for _, m := range in.View.Members() {
		if !in.here(m.Node) || in.TooOld(m) {
			continue
		}
		known, now := in.State.Nodes[m.Node], catalog.Enlist{Node: m.Node, Rack: m.Rack}
		if in.State.Level >= catalog.NodeLevels {
			now.Level = highestLevel(m, in.State.Level)
		}
		if known == nil || known.State != catalog.Gone && (known.Rack != now.Rack || known.Level != now.Level) {
			all = append(all, Step{now, fmt.Sprintf("register broker %v", m.Node)})
		}
	}
	return all
}

// repair replaces replicas whose log is lost, where they are a minority: the others can decide that.
// It waits for a leader. Without one the others may be damaged too, and the replica still serves what it has.
func (p *Planner) repair(in *Input) []Step {
	if len(in.Lost) == 0 {
		return nil
	}
	var all []Step
	for _, at := range in.State.Partitions() {
		a, _ := in.State.Assignment(at)
		var lost []id.Replica
		present := true
		for _, r := range a.Replicas {
			if in.Lost[r.Replica] {
				lost = append(lost, r.Replica)
				present = present && in.here(r.Node)
			}
		}
		if len(lost) == 0 || 2*len(lost) >= len(a.Replicas) || !present || in.Leaderless[at] {
			continue
		}
		all = append(all, Step{
			catalog.Assign{Partition: at, Nodes: nodesOf(a.Replicas), Replace: lost, If: a.Version, Pinned: a.Pinned},
			fmt.Sprintf("%v has replicas that lost their logs (replica IDs %v)", in.State.Name(at), lost),
		})
	}
	return all
}

// rearrange compares where replicas are with where they belong, and returns what differs: first the moves away from brokers that are gone
// or drain, then the partitions that get more replicas, then the moves for balance. Those are held back while a broker is away: it may
// come back.
func (p *Planner) rearrange(in *Input) (moves, held []Step) {
	dead := p.dead(in)
	sites := in.sites(func(n id.Node) bool { return !slices.Contains(dead, n) })
	present := in.sites(in.here)
	brokers := taking(sites)
	var current []membership.Assignment
	for _, at := range in.State.Partitions() {
		a, _ := in.State.Assignment(at)
		one := membership.Assignment{Partition: at, Nodes: nodesOf(a.Replicas), Replicas: p.wanted(in, at, len(a.Replicas), brokers), Version: a.Version}
		one.Pinned = a.Pinned
		if a.Pinned {
			one.Replicas = max(len(a.Replicas), min(len(a.Replicas)|1, brokers)) // an even number grows when it can
		}
		if at == catalog.Partition() && len(a.Replicas) == 1 {
			one.Version = math.MaxInt64 // the only replica of the catalog moves last: everything else is decided there
		}
		current = append(current, one)
	}
	var must, grow, balance []Step
	drains := newDrainMoves(in, dead, current)
	for i, to := range membership.Place(sites, current) {
		a, _ := in.State.Assignment(to.Partition)
		from := current[i].Nodes
		if !p.reachable(in, from, to.Nodes) {
			to.Nodes = drains.replace(from)
		}
		if slices.Equal(to.Nodes, from) || len(to.Nodes)%2 == 0 && !a.Pinned || len(to.Nodes) < min(len(from), current[i].Replicas) {
			continue
		}
		command := catalog.Assign{Partition: to.Partition, Nodes: to.Nodes, If: a.Version, Pinned: a.Pinned}
		command.Replace = replaced(a, dead)
		if !in.expendable(a, command.Replace) {
			continue
		}
		name := in.State.Name(to.Partition)
		switch leaves := p.leaves(in, from, dead); {
		case a.Moving() && len(command.Replace) == 0:
		case leaves != 0:
			must = append(must, Step{command, fmt.Sprintf("%v moves off broker %v", name, leaves)})
		case len(to.Nodes) != len(from):
			grow = append(grow, Step{command, fmt.Sprintf("%v changes its replication factor from %d to %d",
				name, len(from), len(to.Nodes))})
		case slices.ContainsFunc(from, func(n id.Node) bool { return !in.here(n) }): // it needs all that are here
		case slices.Equal(slices.Sorted(slices.Values(to.Nodes)), slices.Sorted(slices.Values(from))):
			balance = append(balance, Step{command, fmt.Sprintf("the preferred leader of %v changes to broker %v to "+
				"balance leadership", name, to.Nodes[0])})
		default:
			balance = append(balance, Step{command, fmt.Sprintf("%v is reassigned to even out replica counts", name)})
		}
	}
	if len(present) < len(sites) {
		return slices.Concat(must, grow), balance
	}
	return slices.Concat(must, grow, balance), nil
}

// reachable tells whether every broker that is to get a replica is here.
func (p *Planner) reachable(in *Input, from, to []id.Node) bool {
	return !slices.ContainsFunc(to, func(n id.Node) bool { return !slices.Contains(from, n) && !in.here(n) })
}

// leaves returns a node that a partition has to leave; 0 if there is none.
func (p *Planner) leaves(in *Input, from, dead []id.Node) id.Node {
	for _, n := range from {
		if node := in.State.Nodes[n]; slices.Contains(dead, n) || node != nil && node.State == catalog.Draining {
			return n
		}
	}
	return 0
}

// replaced lists a partition's replicas on dead nodes: should their broker come back, they are not wanted any more.
func replaced(a catalog.Assignment, dead []id.Node) (all []id.Replica) {
	for _, r := range a.Replicas {
		if slices.Contains(dead, r.Node) {
			all = append(all, r.Replica)
		}
	}
	return all
}

// expendable tells whether a partition can do without these replicas: the others that are here are a majority. They hold everything that was
// acknowledged, and can remove the dead ones. A replaced replica never comes back, so a majority that is only away must not be replaced.
// While the partition moves it is not known here which replicas vote: it waits for its dead brokers, or for its operator.
func (in *Input) expendable(a catalog.Assignment, dead []id.Replica) bool {
	left := 0
	for _, r := range a.Replicas {
		if !slices.Contains(dead, r.Replica) && in.here(r.Node) && !in.Lost[r.Replica] {
			left++
		}
	}
	return len(dead) == 0 || !a.Moving() && 2*left > len(a.Replicas)
}

// dead lists the nodes whose replicas are to be made anew elsewhere. It lists none while more than a third of the cluster is away, for
// however short: then the network is at fault, or this broker, and copying everything would make it worse. The first that went are not
// given up either until it is known which others went.
func (p *Planner) dead(in *Input) []id.Node {
	var all []id.Node
	total, away := 0, 0
	for _, n := range in.State.NodeIDs() {
		if in.State.Nodes[n].State == catalog.Gone {
			continue
		}
		total++
		if in.gone(n, 0) {
			away++
		}
		if in.gone(n, p.ReplaceAfter) {
			all = append(all, n)
		}
	}
	if 3*away > total {
		return nil
	}
	return all
}

// wanted is how many replicas a partition should have among so many brokers: what its topic's settings choose, otherwise as many as the
// cluster is large enough for, and never fewer than it has. The broker's own topics have no such setting. They get fewer again when brokers
// are drained, so that the cluster can shrink, but not when brokers have died.
func (p *Planner) wanted(in *Input, at id.Partition, have, brokers int) int {
	if at == catalog.Partition() {
		return voters(brokers)
	}
	want := max(have, catalog.ReplicasUnset(brokers))
	if chosen := in.State.Topics.At(at.Topic).Replicas(); chosen != 0 {
		want = chosen
	} else if at.Topic < catalog.FirstUserTopic {
		want = catalog.ReplicasUnset(taking(in.sites(func(id.Node) bool { return true })))
	}
	least := max(min(have, want), 1) // too few brokers do not lower it: those that are missing may only not be known yet
	for want > brokers && want > least {
		want -= 2
	}
	return max(want, least)
}
