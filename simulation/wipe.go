package simulation

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// wipe takes a broker's disk, with its name and everything that was promised on it. What comes back is another broker, with an
// empty disk: it refills under new ids.
func (c *Cluster) wipe(b *Broker) {
	w := c.world
	lost, permitted := c.heldBy(b.identity)
	if !permitted || b.absent || w.scheduler.Now() < w.lonely {
		return
	}
	if !w.plan.strike(FaultWipedDisk, b.name) {
		return
	}
	was := b.identity
	c.replace(b, lost)
	w.operator.writeOff(b, was)
}

// replace puts another broker in a broker's place, which was lost with these replicas.
func (c *Cluster) replace(b *Broker, lost map[id.Partition]id.Replica) {
	w := c.world
	for p, r := range lost { // any order: each is noted alone
		w.damageMap.harm(p, r)
	}
	w.trace.event(b.name, "wiped", "%d replicas lost", len(lost))
	c.renew(b, "after losing its disk")
}

// renew ends a broker, and has its machine come back as another, with an empty disk.
func (c *Cluster) renew(b *Broker, why string) {
	b.losePower(why)
	c.renewed++
	b.identity = firstNode + id.Node(100*c.renewed+b.number)
	b.newDisk()
	b.logs, b.knows = nil, catalog.NewestLevel // whoever sets up a machine takes today's program
}

// lostAtBirth notes which replicas of a topic are to live on brokers that lost their disks, and their names, while it was made.
func (c *Cluster) lostAtBirth(t *catalog.Topic) {
	for n, p := range t.Partitions {
		for _, placed := range p.Replicas {
			if !slices.ContainsFunc(c.brokers, func(b *Broker) bool { return b.identity == placed.Node }) {
				c.world.damageMap.harm(id.Partition{Topic: t.ID, Number: int32(n)}, placed.Replica)
			}
		}
	}
}

// heldBy lists the replicas that a node holds of living partitions, if all of them may be lost at once.
func (c *Cluster) heldBy(node id.Node) (lost map[id.Partition]id.Replica, permitted bool) {
	lost = map[id.Partition]id.Replica{}
	living := c.world.livingPartitions()
	for _, r := range c.world.replicas.replicas { // all or nothing: the order does not matter
		if r.node == node && !slices.Contains(living, r.partition) && !c.world.deleted[id.Partition{Topic: r.partition.Topic}] {
			return nil, false // of a topic whose creation no client knows of yet
		}
	}
	for _, p := range living {
		members := c.voters(p)
		if members == nil {
			return nil, false
		}
		on := func(m partitions.Placed) bool { return m.Node == node }
		if _, newest := c.leads(p); slices.ContainsFunc(newest.shown.Status().Learners, on) {
			return nil, false // it may vote in a moment
		}
		i := slices.IndexFunc(members, on)
		if i < 0 {
			continue
		}
		if !c.world.damageMap.permits(p, members[i].Replica) {
			return nil, false
		}
		lost[p] = members[i].Replica
	}
	return lost, true
}
