package planner

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// brokersPerLimit is the size of cluster above which the limit on moves grows in proportion.
	brokersPerLimit = 8
	// A broker gets a replica above largeBytes for evenness only while it receives fewer than
	// gentleMoves. More would share the same disk, and each would finish later.
	largeBytes  = 4 << 20
	gentleMoves = 4
)

// urgency ranks moves. A move waits only for those that are at least as urgent.
type urgency int

const (
	routine    urgency = iota
	vacating           // off a draining broker or a crowded disk
	rebuilding         // of a replica that is lost
)

// slots limits the moves that run at once, in the cluster and to each broker.
type slots struct {
	in               *Input
	limit, perBroker int
	// For each urgency, the moves that a new one would wait for.
	running   [rebuilding + 1]int
	receiving [rebuilding + 1]map[id.Node]int
}

func (p *Planner) newSlots(in *Input) *slots {
	brokers := countNotDraining(in.sites(in.available))
	s := &slots{in: in, limit: max(p.Moves, p.Moves*brokers/brokersPerLimit), perBroker: p.Moves}
	for u := range s.receiving {
		s.receiving[u] = map[id.Node]int{}
	}
	for at, a := range in.assignments {
		if a.Moving() && !in.deleted(at.Topic) {
			s.occupy(in.urgencyOfRunning(a), nodesOf(incoming(a)))
		}
	}
	return s
}

// urgencyOfRunning ranks a running move. One that lacks a usable target or a majority copies nothing, so
// urgent moves do not wait for it.
func (in *Input) urgencyOfRunning(a catalog.Assignment) urgency {
	down := func(r partitions.Placed) bool { return !in.available(r.Node) }
	fresh := incoming(a)
	old := slices.DeleteFunc(slices.Clone(a.All()), func(r partitions.Placed) bool { return slices.Contains(fresh, r) })
	up := slices.DeleteFunc(slices.Clone(old), func(r partitions.Placed) bool {
		return down(r) || in.Lost[r.Replica] || slices.Contains(a.Ruined, r.Replica)
	})
	blocked := func(r partitions.Placed) bool { return down(r) || in.full(r.Node) }
	if len(fresh) == 0 || slices.ContainsFunc(fresh, blocked) || 2*len(up) < len(old) {
		return routine
	}
	return in.urgencyOf(nodesOf(a.Leaving), len(a.Ruined) > 0)
}

// urgencyOf ranks a move by the brokers that it leaves, and by whether it discards a replica.
func (in *Input) urgencyOf(leaves []id.Node, discards bool) urgency {
	draining := func(n id.Node) bool { return in.State.Nodes[n] != nil && in.State.Nodes[n].State == catalog.Draining }
	switch {
	case discards || slices.ContainsFunc(leaves, func(n id.Node) bool { return draining(n) && !in.available(n) }):
		return rebuilding
	case slices.ContainsFunc(leaves, func(n id.Node) bool { return draining(n) || in.disk(n).Crowded() }):
		return vacating
	}
	return routine
}

func (s *slots) occupy(u urgency, receivers []id.Node) {
	for ; u >= routine; u-- {
		s.running[u]++
		for _, n := range receivers {
			s.receiving[u][n]++
		}
	}
}

// admit returns the steps that can start now, and counts them as running. gently is for steps that
// only serve evenness.
func (s *slots) admit(steps []Step, gently bool) (admitted []Step) {
	for _, step := range steps {
		c := step.Command.(catalog.Assign)
		a, _ := s.in.State.Assignment(c.Partition)
		leaves := slices.DeleteFunc(nodesOf(a.Replicas), func(n id.Node) bool { return slices.Contains(c.Nodes, n) })
		u, receivers, limit := s.in.urgencyOf(leaves, len(c.Replace) > 0), s.in.receivers(step), s.perBroker
		if gently && s.in.usageOf(c.Partition).Bytes > largeBytes {
			limit = min(limit, gentleMoves)
		}
		if s.running[u] < s.limit && !slices.ContainsFunc(receivers, func(n id.Node) bool { return s.receiving[u][n] >= limit }) {
			s.occupy(u, receivers)
			admitted = append(admitted, step)
		}
	}
	return admitted
}

// receivers returns the brokers on which a step creates replicas.
func (in *Input) receivers(s Step) []id.Node {
	c := s.Command.(catalog.Assign)
	a, _ := in.State.Assignment(c.Partition)
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n id.Node) bool {
		return slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool {
			return r.Node == n && !slices.Contains(c.Replace, r.Replica)
		})
	})
}

// incoming returns the replicas that a running move has created.
func incoming(a catalog.Assignment) []partitions.Placed {
	if !a.Moving() || a.Fresh == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.Replicas), func(r partitions.Placed) bool { return r.Replica < a.Fresh })
}

// deletedSlots returns how many more partitions of deleted topics may move. They have a limit of their own, so
// that live ones never wait for a move that cannot finish. Such a move does not count here either.
func (p *Planner) deletedSlots(in *Input) int {
	free := p.Moves
	for d := range in.State.Deleted.Values() {
		for _, a := range d.Topic.Partitions {
			if a.Moving() && in.urgencyOfRunning(a) > routine {
				free--
			}
		}
	}
	return free
}
