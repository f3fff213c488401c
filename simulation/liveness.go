package simulation

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// dark chooses brokers that stay away for ever from here on, when everything else is healed: dead, or behind a cut that nobody
// mends. It chooses none where that could take the quorum of some partition.
func (c *Cluster) dark() {
	w := c.world
	if len(c.brokers) < 3 {
		return // one is all, and two are a quorum together
	}
	order := c.random.Perm(len(c.brokers))
	chosen := order[:between(c.random, 1, (len(c.brokers)-1)/2)]
	gone := func(n id.Node) bool {
		return slices.ContainsFunc(chosen, func(i int) bool { return c.brokers[i].identity == n })
	}
	for _, p := range w.livingPartitions() {
		voters := c.voters(p)
		left := len(voters)
		for _, v := range voters {
			if gone(v.Node) {
				left--
			}
		}
		if left < len(voters)/2+1 || w.damageMap.sick(p) > 0 {
			return
		}
	}
	for _, i := range chosen {
		b, dead := c.brokers[i], chance(c.random, 50)
		if b.absent || !w.plan.strike(FaultDark, b.name) {
			continue
		}
		if b.dark = true; dead {
			w.trace.event(b.name, "dead", "permanently")
			b.losePower("permanently")
			continue
		}
		w.trace.event(b.name, "cut off", "permanently")
		for j := range c.brokers {
			if j != i {
				c.network.links[i][j].blocked++
				c.network.links[j][i].blocked++
				c.network.end(i, j)
			}
		}
	}
}

// livingPartitions lists those of the catalog, of consumer groups, of transactions and of all topics that were not deleted.
func (w *World) livingPartitions() []id.Partition {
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
	for _, t := range w.allTopics() {
		for n := range t.Partitions {
			if !t.Deleted {
				all = append(all, id.Partition{Topic: t.ID, Number: n})
			}
		}
	}
	return all
}

// voters are a partition's, as its newest leader sees them; none where there is no leader, or where they change.
func (c *Cluster) voters(p id.Partition) []partitions.Placed {
	_, newest := c.leads(p)
	if newest == nil || newest.stands.Joint || c.world.replicas.firm(p) == 0 {
		return nil
	}
	return newest.shown.Status().Voters
}

// leads is the newest leader of a partition that is ready, and where it is; nil: there is none.
func (c *Cluster) leads(p id.Partition) (at *Broker, newest *recordedLog) {
	for _, b := range c.brokers {
		if b.logs == nil || b.life.over {
			continue
		}
		for _, l := range b.logs.logs { // any order: a term has one leader
			if l.partition == p && l.stands.Ready && (newest == nil || l.stands.Term > newest.stands.Term) {
				at, newest = b, l
			}
		}
	}
	return at, newest
}

// Probe appends a batch to every partition there is: once everything is at rest, that must succeed.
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

// level tells whether every voter that can be reached has applied what its leader has. Where a log is damaged or lost, which of
// them can is for mending and replacing to say.
func (w *World) level() bool {
	for _, p := range w.livingPartitions() {
		at, newest := w.cluster.leads(p)
		if w.damageMap.sick(p) > 0 {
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
				if l := b.logs.logs[v.Replica]; l == nil || l.stands.Applied != newest.stands.Applied {
					return false
				}
			}
		}
	}
	return true
}
