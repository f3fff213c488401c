package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// lastCopies reassigns partitions to their damaged replica alone, and checks that a replica is intact
// when it becomes the only voter.
type lastCopies struct {
	world  *World
	random *rand.Rand
	joint  map[id.Replica]bool // the leaders that were in a joint configuration after their last turn
}

func startLastCopies(w *World) {
	c := &lastCopies{world: w, random: w.streams.Named("last copies"), joint: map[id.Replica]bool{}}
	w.hooks.turned = append(w.hooks.turned, c.check)
	c.poll()
}

func (c *lastCopies) poll() {
	w := c.world
	w.scheduler.At(w.cluster.scope, 500*time.Millisecond, c.poll)
	for _, p := range w.livePartitions() {
		a := w.operator.assignment(p)
		for _, r := range a.Replicas {
			if h := w.damageMap.byReplica[r.Replica]; h != nil && h.unhealthy {
				c.shrink(a, r.Node, h)
			}
		}
	}
}

// shrink may leave a partition with only a damaged replica. If the change waits because that has no base
// checkpoint, it rebuilds the replica, as the status advises.
func (c *lastCopies) shrink(a catalog.Assignment, node id.Node, h *damagedReplica) {
	w, p, nodes := c.world, h.partition, []id.Node{node}
	switch {
	case len(a.Replicas) == 1 && len(a.Leaving) > 1 && h.baseless:
		if b := w.operator.contact(); b != nil {
			w.trace.Event("operator", "rebuild", "replica %d of %v", h.replica, p)
			command := catalog.Assign{Partition: p, Nodes: nodes, Replace: []id.Replica{h.replica}, If: a.Version}
			b.router().Assign(command, func(*catalog.Topic, error) {})
		}
	case !w.load || p == catalog.Partition() || len(a.Replicas) < 3 || a.Moving():
	case slices.ContainsFunc(w.cluster.brokers, func(b *Broker) bool { return b.identity == node }):
		what := fmt.Sprintf("%v to its damaged replica %d", p, h.replica)
		if engine.Chance(c.random, 25) && w.plan.Strike(fault.Move, what) {
			w.trace.Event("operator", "move", "%s", what)
			w.operator.assign(p, nodes, func(error) {})
		}
	}
}

func (c *lastCopies) check(l *recordedLog, s replica.RaftStatus) {
	if s.Ready && s.Joint {
		c.joint[l.replica] = true
		return
	}
	left := c.joint[l.replica] && s.Ready
	delete(c.joint, l.replica)
	if !left || s.Voters != 1 || c.world.damageMap.byReplica[l.replica] == nil {
		return
	}
	if holes, _ := l.Holes(); len(holes) > 0 {
		c.world.violate(oracle.NewViolation("last-copy-damaged",
			"replica %d has become the only voter of %v, but has damaged entries: %v", l.replica, l.partition, holes))
	}
}
