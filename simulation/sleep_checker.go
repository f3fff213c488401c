package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

const (
	sleepCheckEvery = 250 * time.Millisecond
	// maxOrphanedSleep is how long a replica may sleep after the peer that it relies on has gone.
	maxOrphanedSleep = 2 * time.Second
)

// sleepChecker finds lost wake-ups, long before the audit would: a follower that sleeps without its
// leader, and a sleeping leader that counts a follower as active although it does not run.
//
// It counts only the time in which the sleeper's broker runs at full speed. A slow frame holds back
// those behind it, so the weather's longest delay is allowed in addition.
type sleepChecker struct {
	world   *World
	scope   *engine.Life // never ends
	orphans map[orphan]time.Duration
}

// orphan is a sleeping replica, and the peer that it wrongly relies on.
type orphan struct {
	sleeper *recordedLog
	peer    id.Replica
}

func newSleepChecker(w *World, h *hooks) *sleepChecker {
	c := &sleepChecker{world: w, scope: &engine.Life{}}
	h.start.add(c.start)
	return c
}

// start checks from now on. It has to be called again after the scheduler has dropped its events.
func (c *sleepChecker) start() {
	if c.world.several() {
		c.check()
	}
}

func (c *sleepChecker) check() {
	w, before := c.world, c.orphans
	w.scheduler.At(c.scope, sleepCheckEvery, c.check)
	c.orphans = map[orphan]time.Duration{}
	for _, b := range w.cluster.brokers {
		if b.instance.Over() || b.instance.Paused() || b.slow.process != 0 {
			continue
		}
		for _, r := range slices.Sorted(maps.Keys(b.logs.logs)) {
			l := b.logs.logs[r]
			if !l.runs() || !l.owner.Sleep().Status().Asleep {
				continue
			}
			w.marks.count(MarkAsleep)
			for _, peer := range c.missingPeers(l) {
				o := orphan{l, peer}
				c.orphans[o] = before[o] + sleepCheckEvery
				c.judge(b, o)
			}
		}
	}
}

// missingPeers returns the replicas that a sleeping one relies on, although they do not do their part.
func (c *sleepChecker) missingPeers(l *recordedLog) (missing []id.Replica) {
	if l.raft.Role != partitions.RoleLeader {
		if leader := c.running(l.raft.LeaderNode, l.raft.Leader); leader == nil || !leader.raft.Ready || leader.raft.Term != l.raft.Term {
			missing = append(missing, l.raft.Leader)
		}
		return missing
	}
	for _, f := range l.owner.Followers() {
		if !f.Active {
			c.world.marks.count(MarkAsleepWithout)
		} else if follower := c.running(f.Node, f.Replica); follower == nil || follower.raft.Term != l.raft.Term {
			missing = append(missing, f.Replica)
		}
	}
	return missing
}

// running returns a replica's log, or nil if the replica does not run.
func (c *sleepChecker) running(n id.Node, r id.Replica) *recordedLog {
	for _, b := range c.world.cluster.brokers {
		if b.identity != n || b.instance.Over() || b.instance.Paused() {
			continue
		}
		if l := b.logs.logs[r]; l != nil && l.runs() {
			return l
		}
	}
	return nil
}

func (c *sleepChecker) judge(b *Broker, o orphan) {
	w := c.world
	limit := maxOrphanedSleep + w.options.Weather.Slowest
	if c.orphans[o] > limit {
		w.violate(oracle.NewViolation("lost-wake-up", "replica %d of %v on %s, a %v in term %d, has slept for %v while it "+
			"relied on replica %d, which does not run or has left that term",
			o.sleeper.replica, o.sleeper.partition, b.name, o.sleeper.raft.Role, o.sleeper.raft.Term, c.orphans[o], o.peer))
	}
}
