package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// In some runs, some brokers run the last release when the cluster is created, and reject what
// that release rejects. They are upgraded one by one, under load and at the end. No broker may
// encounter data that requires a newer version (see logbook). Once all are upgraded, the cluster's
// feature level rises. An older release is represented only by its catalog: see released_catalog.go.

// drawEarlier draws the brokers that start with an earlier release.
func drawEarlier(r *rand.Rand, nodes int) []int {
	if nodes == 1 || !engine.Chance(r, 40) { // a broker without peers never checks their versions
		return nil
	}
	earlier := r.Perm(nodes)[:engine.Between(r, 1, nodes)]
	slices.Sort(earlier)
	return earlier
}

// drawRelease draws the feature level of a release: mostly the last, from which most clusters are
// upgraded, and often the first, from which an upgrade passes every level.
func drawRelease(r *rand.Rand) id.Level {
	if engine.Chance(r, 65) {
		return catalog.StreamsGroups
	}
	if engine.Chance(r, 40) {
		return catalog.FirstLevel
	}
	return []id.Level{catalog.Access, catalog.Queues, catalog.Tiering, catalog.Demotions, catalog.Renames}[r.IntN(5)]
}

// raiseAfter is how long all brokers must support a feature level before it is raised. It equals
// the maximum gossip delay without faults.
const raiseAfter = time.Second

// initialLevel returns the feature level at which the cluster is created.
func (c *Cluster) initialLevel() id.Level {
	if len(c.world.options.Earlier) > 0 {
		return c.world.options.EarlierLevel
	}
	return catalog.NewestLevel
}

// upgrade upgrades one broker that runs an earlier release, if any is left. A running broker is
// first stopped gracefully.
func (c *Cluster) upgrade(planned bool) {
	for _, b := range c.present() {
		able := b.instance.Over() || b.Up() && !b.instance.Paused()
		if b.maxLevel == catalog.NewestLevel || b.upgrades || !able {
			continue
		}
		if planned && !c.world.plan.Strike(fault.Upgrade, b.name) {
			return
		}
		b.upgrades = true
		if !b.instance.Over() {
			b.stop()
		}
		return
	}
}

// restHalfUpgraded is how long a cluster with both versions runs without faults. Its feature level
// must not rise meanwhile.
const restHalfUpgraded = 4 * raiseAfter

// finishUpgrade upgrades the remaining brokers, each once the previous one is back.
func (c *Cluster) finishUpgrade() {
	if !c.earlier() {
		return
	}
	if c.Up() {
		c.upgrade(false)
		c.world.healed = c.world.scheduler.Now() // it may have been a leader
	}
	c.world.scheduler.At(c.scope, pollInterval, c.finishUpgrade)
}

// earlier reports whether any broker still runs an earlier release.
func (c *Cluster) earlier() bool {
	return slices.ContainsFunc(c.present(), func(b *Broker) bool { return b.maxLevel != catalog.NewestLevel })
}

// raised reports whether the upgrade is over: every broker sees the newest feature level, or a lost
// broker, whose version may be unknown, can hold the level back.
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

// lostNodes returns the node IDs that are still in the cluster although no broker has them any more.
func (c *Cluster) lostNodes(s *catalog.State) (lost []id.Node) {
	for _, n := range s.NodeIDs() {
		if s.Nodes[n].State != catalog.Gone && !slices.ContainsFunc(c.present(), func(b *Broker) bool { return b.identity == n }) {
			lost = append(lost, n)
		}
	}
	return lost
}
