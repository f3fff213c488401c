package simulation

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// dark takes some brokers away permanently after all other faults are healed, by killing or
// isolating them. It does nothing if that could cost a partition its quorum.
func (c *Cluster) dark() {
	w := c.world
	if len(c.brokers) < 3 {
		return // a quorum needs every broker
	}
	order := c.random.Perm(len(c.brokers))
	chosen := order[:engine.Between(c.random, 1, (len(c.brokers)-1)/2)]
	gone := func(n id.Node) bool {
		return slices.ContainsFunc(chosen, func(i int) bool { return c.brokers[i].identity == n })
	}
	for _, p := range w.livePartitions() {
		voters := c.voters(p)
		left := len(voters)
		for _, v := range voters {
			if gone(v.Node) {
				left--
			}
		}
		if left < len(voters)/2+1 || w.damageMap.unhealthy(p) > 0 {
			return
		}
	}
	for _, i := range chosen {
		b, dead := c.brokers[i], engine.Chance(c.random, 50)
		if b.absent || !w.plan.Strike(fault.Dark, b.name) {
			continue
		}
		b.dark = true
		if dead {
			w.trace.Event(b.name, "dead", "permanently")
			b.losePower("permanently")
			continue
		}
		w.trace.Event(b.name, "cut off", "permanently")
		c.network.CutOff(i)
	}
}

// livePartitions lists the partitions of the catalog, the groups, transactions and schemas
// topics, and all topics that were not deleted.
func (w *World) livePartitions() []id.Partition {
	all := []id.Partition{catalog.Partition()}
	if s := w.operator.catalog(); s != nil && s.Topics.At(groups.TopicID) != nil {
		for n := range groups.Partitions {
			all = append(all, id.Partition{Topic: groups.TopicID, Number: n})
		}
	}
	if s := w.operator.catalog(); s != nil && s.Topics.At(transactions.TopicID) != nil {
		for n := range transactions.Partitions {
			all = append(all, id.Partition{Topic: transactions.TopicID, Number: n})
		}
	}
	if w.schemas.exists() {
		all = append(all, registryPartition)
	}
	for _, t := range w.allTopics() {
		for n := range t.Partitions {
			if !t.Deleted {
				all = append(all, id.Partition{Topic: t.ID, Number: n})
			}
		}
	}
	return all
}

// voters returns a partition's voters as its newest leader sees them, or nil if it has no leader or
// its voters are changing.
func (c *Cluster) voters(p id.Partition) []partitions.Placed {
	_, newest := c.leads(p)
	if newest == nil || newest.raft.Joint || c.world.replicas.stableVoters(p) == 0 {
		return nil
	}
	return newest.owner.Status().Voters
}

// leads returns the newest ready leader of a partition and its broker, or nil.
func (c *Cluster) leads(p id.Partition) (at *Broker, newest *recordedLog) {
	for _, b := range c.brokers {
		if b.logs == nil || b.instance.Over() {
			continue
		}
		for _, l := range b.logs.logs { // any order: a term has one leader
			if l.partition == p && l.raft.Ready && (newest == nil || l.raft.Term > newest.raft.Term) {
				at, newest = b, l
			}
		}
	}
	return at, newest
}

// Probe appends a batch to every partition. That must succeed once the cluster has settled.
func (p *Producer) Probe() {
	if p.id == 0 {
		p.init(p.Probe)
		return
	}
	for _, t := range p.world.topics {
		for n := range t.Partitions {
			if !t.Deleted {
				p.stream(t, n).send()
			}
		}
	}
	p.probed = true
}

// caughtUp reports whether every reachable voter has applied as much as its leader. So one that
// is quarantined must have been repaired or replaced.
func (w *World) caughtUp() bool {
	for _, p := range w.livePartitions() {
		at, newest := w.cluster.leads(p)
		if w.mayBeOffline(p) {
			continue
		}
		if newest == nil {
			return false
		}
		for _, v := range w.cluster.voters(p) {
			for _, b := range w.cluster.brokers {
				if b == at || b.identity != v.Node || b.dark {
					continue
				}
				if l := b.logs.logs[v.Replica]; l == nil || l.raft.Applied != newest.raft.Applied {
					return false
				}
			}
		}
	}
	return true
}
