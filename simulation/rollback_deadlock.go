package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// deadlocked reports whether copies that were readmitted alone during a move have two histories, of which
// neither has a quorum, and status tells the operator to choose one.
func (c *forkChecker) deadlocked(p id.Partition) bool {
	if c.phase.together {
		return false
	}
	advice := "troupe partition recover"
	if p == catalog.Partition() {
		advice = "troupe cluster recover"
	}
	advises := func(b *Broker) bool { return b.Up() && strings.Contains(fmt.Sprint(b.node.Problems()), advice) }
	stuck := c.moved[p] && c.lacksRemovedVoter(c.world.operator.assignment(p))
	for _, r := range c.replicas { // any order: one is enough
		stuck = stuck || r.partition == p && c.lacksNewVoters(r)
	}
	return stuck && slices.ContainsFunc(c.phase.brokers, advises)
}

// conflicts reports whether a voter has the other history than r, or is quarantined as diverged.
func (c *forkChecker) conflicts(r *forkReplica, voter partitions.Placed) bool {
	other := c.replicas[voter]
	return other != nil && other.stored || voter.Node == r.rival
}

// lacksNewVoters reports whether a sound replica conflicts with at least half of its incoming voters.
func (c *forkChecker) lacksNewVoters(r *forkReplica) bool {
	return !r.diverged && blocksQuorum(r.incoming, func(voter partitions.Placed) bool { return c.conflicts(r, voter) })
}

// lacksRemovedVoter reports whether the old voters of a move have forked the log, and the catalog, which
// has seen the move end, has then removed one of them, so that no replica has a quorum left.
func (c *forkChecker) lacksRemovedVoter(a catalog.Assignment) bool {
	removed := func(voter partitions.Placed) bool { return !slices.Contains(a.Replicas, voter) }
	lacks := false
	for _, placed := range a.Replicas {
		r := c.replicas[placed]
		if r != nil && r.stored {
			continue
		}
		lost := func(voter partitions.Placed) bool {
			other := c.replicas[voter] // of two rivals, only the one with the higher term gets a vote
			return removed(voter) || c.conflicts(r, voter) || other != nil && other.rival == placed.Node
		}
		if r == nil || !blocksQuorum(r.voters, lost) {
			return false
		}
		lacks = lacks || slices.ContainsFunc(r.voters, removed)
	}
	return lacks && !a.Moving()
}

// blocksQuorum reports whether the voters have no majority without the lost ones.
func blocksQuorum(voters []partitions.Placed, lost func(partitions.Placed) bool) bool {
	n := 0
	for _, voter := range voters {
		if lost(voter) {
			n++
		}
	}
	return n > 0 && 2*n >= len(voters)
}

// resolveDeadlocks follows the advice of status for each deadlocked partition: it stops one of the
// rivals and recovers the partition. It reports whether they all have a leader then.
func (x *rollback) resolveDeadlocks() bool {
	c := x.logs
	for _, p := range storedPartitions(x.world.operator.catalog()) {
		var rivals []*Broker
		for _, r := range c.sortedReplicas() {
			for _, b := range x.brokers {
				if known := c.replicas[r]; known.partition == p && known.rival == b.identity {
					rivals = append(rivals, b, known.broker)
				}
			}
		}
		if len(rivals) > 0 && c.moved[p] && c.deadlocked(p) && !x.giveUp(p, rivals[x.random.IntN(len(rivals))]) {
			return false
		}
	}
	return true
}

// giveUp recovers a partition without a broker, and then starts that again.
func (x *rollback) giveUp(p id.Partition, b *Broker) bool {
	c, w := x.logs, x.world
	w.trace.Event("operator", "recover", "%v without %s", p, b.name)
	c.recovered[p] = true
	x.powerOff(b)
	if !x.recoverPartition(p) {
		return false
	}
	x.startWithin(b, pollInterval)
	return x.reach("return after a recovery", func() bool {
		return x.converged() && c.partitionBehind(w.operator.catalog(), p) == ""
	})
}

// recoverPartition does what `troupe partition recover --wait` does.
func (x *rollback) recoverPartition(p id.Partition) bool {
	c, w := x.logs, x.world
	leads := func() bool { _, log := c.leader(w.operator.assignment(p)); return log != nil }
	x.load.call("recover a partition through", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		r.Recover(p, 0, func(_ *catalog.Topic, err error) {
			if errors.Is(err, partitions.ErrNotRecoverable) && leads() { // by an attempt whose response was lost
				err = nil
			}
			accept(err)
		})
	})
	return x.reach("recovery of a deadlocked partition", func() bool { return x.load.waiting() == "" && leads() })
}

// missedMove reports whether a partition's logs are all from before a move that the restored catalog has
// completed, so that none has a quorum left, and status tells the operator to recover it.
func (c *forkChecker) missedMove(p id.Partition) bool {
	if !c.moved[p] || p == catalog.Partition() {
		return false
	}
	a := c.world.operator.assignment(p)
	opening := func(r partitions.Placed) bool { s, _ := c.replica(r); return s.Replica == 0 }
	if slices.ContainsFunc(a.All(), opening) || !c.needsRemovedVoters(a) {
		return false
	}
	command := "`troupe partition recover " + c.world.operator.catalog().Name(p) + " --accept-loss`"
	return slices.ContainsFunc(c.phase.brokers, func(b *Broker) bool {
		return b.Up() && slices.ContainsFunc(b.node.Problems(), func(problem string) bool {
			return strings.Contains(problem, "different sides of a move") &&
				(strings.Contains(problem, command) || strings.Contains(problem, "recover --all"))
		})
	})
}

// needsRemovedVoters reports whether some assigned replica has a log, and each such log has no quorum
// without voters that the catalog has removed.
func (c *forkChecker) needsRemovedVoters(a catalog.Assignment) bool {
	listed, logs := a.All(), 0
	removed := func(voter partitions.Placed) bool { return !slices.Contains(listed, voter) }
	for _, placed := range listed {
		switch r := c.replicas[placed]; {
		case r == nil || r.assignment > a.Version:
			return false
		case len(r.voters) == 0:
		case len(r.outgoing) == 0 && blocksQuorum(r.voters, removed),
			blocksQuorum(r.outgoing, removed), blocksQuorum(r.incoming, removed):
			logs++
		default:
			return false
		}
	}
	return logs > 0
}

// recoverMissedMoves follows the advice of status for each partition that has missed a move. All checks then
// apply to it again.
func (x *rollback) recoverMissedMoves() bool {
	w := x.world
	for _, p := range storedPartitions(w.operator.catalog()) {
		if !x.logs.missedMove(p) {
			continue
		}
		w.trace.Event("operator", "recover", "%v, which has missed a move", p)
		replicas := len(w.operator.assignment(p).Replicas)
		regrown := func() bool { return len(w.operator.assignment(p).Replicas) >= replicas && x.converged() }
		if !x.recoverPartition(p) || !x.reach("convergence after a recovery", regrown) {
			return false
		}
		x.logs.check()
	}
	return !w.over()
}
