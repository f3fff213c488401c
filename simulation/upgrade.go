package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// In some runs a part of the brokers has the first release's program when the cluster is founded: they refuse what that refuses, and are
// replaced by today's one by one, under load and in the end. No broker may meet what only a newer program knows (logbook), and once none
// of the first release is left the cluster's feature level rises.

// drawEarlier draws which of so many brokers run the first release's program at first.
func drawEarlier(r *rand.Rand, nodes int) []int {
	if nodes == 1 || !chance(r, 40) { // one without links to others never looks whether they know more
		return nil
	}
	earlier := r.Perm(nodes)[:between(r, 1, nodes)]
	slices.Sort(earlier)
	return earlier
}

// raiseAfter is how long all brokers must have known a feature level in a run. It is as long as gossip takes when nothing holds it up.
const raiseAfter = time.Second

// begins is the feature level that the cluster is founded at.
func (c *Cluster) begins() id.Level {
	if len(c.world.options.Earlier) > 0 {
		return c.world.options.EarlierLevel
	}
	return catalog.NewestLevel
}

// says is the feature level that a broker's gossip tells of: the first release tells none.
func (b *Broker) says() id.Level {
	if b.knows == catalog.FirstLevel {
		return 0
	}
	return b.knows
}

// upgrade replaces the program of a broker that has the first release's, if one is left: while it is down, or after it has stopped in
// order.
func (c *Cluster) upgrade(planned bool) {
	for _, b := range c.present() {
		able := b.life.over || b.Up() && !b.life.paused
		if b.knows == catalog.NewestLevel || b.upgrades || !able {
			continue
		}
		if planned && !c.world.plan.strike(FaultUpgrade, b.name) {
			return
		}
		if b.upgrades = true; !b.life.over {
			b.stop()
		}
		return
	}
}

// restHalfUpgraded is how long a cluster with both programs is left alone, without any fault: its feature level must not rise.
const restHalfUpgraded = 4 * raiseAfter

// finishUpgrade replaces the programs that are left, each once the broker before is back.
func (c *Cluster) finishUpgrade() {
	if !c.earlier() {
		return
	}
	if c.Up() {
		c.upgrade(false)
		c.world.healed = c.world.scheduler.Now() // it may have led something
	}
	c.world.scheduler.At(c.own, lookEvery, c.finishUpgrade)
}

// earlier tells whether some broker still has the first release's program.
func (c *Cluster) earlier() bool {
	return slices.ContainsFunc(c.present(), func(b *Broker) bool { return b.knows != catalog.NewestLevel })
}

// raised tells that every broker knows that the feature level has risen, or that one is away for ever of which nobody can know what it
// runs.
func (c *Cluster) raised() bool {
	s := c.world.operator.catalog()
	if !c.Up() || c.earlier() || s == nil {
		return false
	}
	if len(c.lostNodes(s)) > 0 {
		return true
	}
	return !slices.ContainsFunc(c.present(), func(b *Broker) bool { return b.node.Router().Catalog().Level != catalog.NewestLevel })
}

// unblockCompaction decommissions the lost brokers that keep the feature level too low for
// compaction, as an operator would, and waits for the level to rise. The level rightly waits for a
// broker that is down unless the catalog has recorded that the broker supports it.
func (w *World) unblockCompaction() bool {
	s := w.operator.catalog()
	if !w.options.Compaction || s == nil || s.Level >= catalog.Compaction {
		return true
	}
	blocking := slices.DeleteFunc(w.cluster.lostNodes(s), func(n id.Node) bool { return s.Nodes[n].Level >= catalog.Compaction })
	if len(blocking) == 0 {
		return true
	}
	for _, n := range blocking {
		w.operator.start(&drainTask{node: n})
	}
	return w.reach("decommission", func() bool { return w.cluster.newestLevel() >= catalog.Compaction && w.cluster.raised() })
}

// lostNodes returns the node IDs that are still in the cluster although no broker has them any more.
func (c *Cluster) lostNodes(s *catalog.State) (lost []id.Node) {
	for _, n := range s.NodeIDs() {
		if s.Nodes[n].State != catalog.Gone && !slices.ContainsFunc(c.present(), func(b *Broker) bool { return b.identity == n }) {
			lost = append(lost, n)
		}
	}
	return lost
}
