package planner

import (
	"fmt"
	"slices"
	"time"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Planner computes the catalog's next commands from its settings. See Next for their order.
type Planner struct {
	Moves        int           // max moves at once to one broker, and in the cluster for every eight brokers
	CancelAfter  time.Duration // how long a broker may be away, or its disk full, before moves to it are cancelled
	ReplaceAfter time.Duration // how long a broker may be away before its replicas are recreated elsewhere
	RaiseAfter   time.Duration // how long all brokers must have supported a feature level before it is enabled

	settled basis // the last basis for which there was nothing to assign
}

// Step is a command for the catalog, and the reason for it as a sentence for operators.
type Step struct {
	Command catalog.Command
	Why     string
}

// Next returns the commands for the cluster's next step, by priority. It returns none if nothing
// needs doing, or nothing can be done now.
//
// Brokers are registered first, then the feature level is raised, and then moves that might never
// finish are cancelled or redirected. Repair comes before growth, and growth before balance. See slots
// for how many partitions move at once.
func (p *Planner) Next(in *Input) []Step {
	if enlist := p.enlist(in); len(enlist) > 0 {
		return enlist // placement needs to know them
	}
	if raise := p.raise(in); len(raise) > 0 {
		return raise
	}
	current := p.basisOf(in)
	if current.equal(p.settled) {
		return nil
	}
	steps := p.assign(in)
	if len(steps) == 0 && current.equal(p.basisOf(in)) { // a link may have begun or ended meanwhile
		p.settled = current
	}
	return steps
}

// assign returns the next changes to assignments. It examines all partitions.
func (p *Planner) assign(in *Input) []Step {
	if cancelled := p.cancel(in); len(cancelled) > 0 {
		return cancelled
	}
	if redirected := p.redirect(in); len(redirected) > 0 {
		return redirected
	}
	free := p.newSlots(in)
	if repairs, _ := p.repair(in); len(repairs) > 0 {
		if admitted := free.admit(repairs, false); len(admitted) > 0 {
			return admitted
		}
		return repairs[:1] // a repair must not starve behind other moves
	}
	all := p.rearrange(in, membership.Scope{RequiredOnly: p.holdsBalance(in), Limit: lookahead * free.limit})
	if first := slices.Concat(all.rebuild, all.required, all.urgent); len(first) > 0 {
		return free.admit(first, false)
	}
	if len(all.leaders) > 0 {
		return all.leaders // all of them, because a part of an exchange would be undone
	}
	return free.admit(all.even, true)
}

// lookahead is how many changes a round plans for each move that may run. Some cannot start yet.
const lookahead = 4

// enlist registers brokers that are new to the catalog, or whose rack or supported feature level
// has changed. It skips a broker that does not support the cluster's level, which could not follow
// the catalog.
func (p *Planner) enlist(in *Input) []Step {
	var all []Step
	for _, m := range in.View.Members() {
		if !in.available(m.Node) || in.TooOld(m) {
			continue
		}
		known := in.State.Nodes[m.Node]
		command := catalog.Enlist{Node: m.Node, Rack: m.Rack, Level: highestLevel(m, in.State.Level)}
		if known == nil || known.State != catalog.Gone && (known.Rack != command.Rack || known.Level != command.Level) {
			all = append(all, Step{command, fmt.Sprintf("register broker %v", m.Node)})
		}
	}
	return all
}

// repair replaces replicas whose log is lost, if they are a minority, so that the others can commit
// the change. It waits for a leader. Without one the others may be damaged too, and the replica
// still serves what it has.
//
// The new replica is on the same broker, or on another if that lacks room and the partition is not
// pinned. crowded lists the brokers of replicas that wait for room.
func (p *Planner) repair(in *Input) (all []Step, crowded []id.Node) {
	if len(in.Lost) == 0 {
		return nil, nil
	}
	var elsewhere []Step
	sites := in.targets(nil)
	for at, a := range in.assignments {
		var lost []id.Replica
		present := true
		for _, r := range a.Replicas {
			if in.Lost[r.Replica] {
				lost = append(lost, r.Replica)
				present = present && in.available(r.Node)
			}
		}
		if len(lost) == 0 || !present || in.Leaderless[at] {
			continue
		}
		// If a moving partition has a leader without a majority of its target, the old replicas still vote.
		if 2*len(lost) >= len(a.Replicas) && !in.oldMajorityIntact(a) {
			continue
		}
		step := Step{
			catalog.Assign{Partition: at, Nodes: nodesOf(a.Replicas), Replace: lost, If: a.Version, Pinned: a.Pinned},
			fmt.Sprintf("%v has replicas that lost their logs (replica IDs %v)", in.State.Name(at), lost),
		}
		switch {
		case reserve(sites, in.receivers(step), in.usageOf(at).Bytes):
			all = append(all, step)
		case a.Pinned:
			crowded = append(crowded, in.receivers(step)...)
		default:
			elsewhere = append(elsewhere, step)
		}
	}
	moved := in.substitute(elsewhere, sites)
	if len(moved) < len(elsewhere) {
		for _, step := range elsewhere {
			crowded = append(crowded, in.receivers(step)...)
		}
	}
	return append(all, moved...), crowded
}

// oldMajorityIntact reports whether most of the replicas that a partition had before its move still
// have their logs.
func (in *Input) oldMajorityIntact(a catalog.Assignment) bool {
	old, intact := 0, 0
	for _, r := range a.All() {
		if a.Fresh != 0 && r.Replica >= a.Fresh {
			continue
		}
		old++
		if !in.Lost[r.Replica] && !slices.Contains(a.Ruined, r.Replica) {
			intact++
		}
	}
	return 2*intact > old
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

// replaced lists a partition's replicas on dead nodes. They are discarded even if their broker
// comes back.
func replaced(a catalog.Assignment, dead []id.Node) (all []id.Replica) {
	for _, r := range a.Replicas {
		if slices.Contains(dead, r.Node) {
			all = append(all, r.Replica)
		}
	}
	return all
}

// expendable reports whether a partition can do without these replicas, because its other available
// replicas are a majority. Those hold everything that was acknowledged, and can remove the dead
// ones. A replaced replica never comes back, so a majority that is only away must not be replaced.
//
// While the partition is moving, the planner does not know which replicas vote. That case is left
// to cancel and redirect.
func (in *Input) expendable(a catalog.Assignment, dead []id.Replica) bool {
	left := 0
	for _, r := range a.Replicas {
		if !slices.Contains(dead, r.Replica) && in.available(r.Node) && !in.Lost[r.Replica] {
			left++
		}
	}
	return len(dead) == 0 || !a.Moving() && 2*left > len(a.Replicas)
}

// dead lists the nodes whose replicas should be recreated elsewhere. It lists none while more than
// a third of the cluster is away, however briefly. The network or this broker is then the likely
// cause, and copying everything would make it worse. So even the first brokers to disappear are not
// given up until it is known which others did.
func (p *Planner) dead(in *Input) []id.Node {
	var all []id.Node
	total, away := 0, 0
	for _, n := range in.State.NodeIDs() {
		if in.State.Nodes[n].State == catalog.Gone {
			continue
		}
		total++
		if in.awayFor(n, 0) {
			away++
		}
		if in.awayFor(n, p.ReplaceAfter) {
			all = append(all, n)
		}
	}
	if 3*away > total {
		return nil
	}
	return all
}

// replicationFactor returns how many replicas a partition should have, given the number of brokers.
// That is its topic's setting. Without one it is the default for the cluster's size, or the number
// that it has if that is higher. Internal topics have no such setting. They shrink when brokers are
// drained, so that the cluster can shrink, but not when brokers have died.
func (p *Planner) replicationFactor(in *Input, at id.Partition, have, brokers int) int {
	if at == catalog.Partition() {
		// Beside a dead broker, five replicas may become three, but three never become one.
		return max(voters(brokers), min(have, in.State.DefaultReplicas()))
	}
	want := max(have, catalog.ReplicasUnset(brokers))
	if chosen := in.State.StoredTopic(at.Topic).Replicas(); chosen != 0 {
		want = chosen
	} else if at.Topic < catalog.FirstUserTopic {
		want = in.State.DefaultReplicas()
	}
	floor := max(min(have, want), 1) // too few brokers do not lower it: the missing ones may just not be known yet
	for want > brokers && want > floor {
		want -= 2
	}
	return max(want, floor)
}
