package simulation

import (
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/fault"
)

const wipeRetry = 200 * time.Millisecond

// wipe destroys a broker's disk, with its node ID and all its data. The machine returns as a new
// broker with an empty disk, and gets replicas with new IDs.
func (c *Cluster) wipe(b *Broker) { c.wipeBefore(b, c.world.scheduler.Now()+c.world.options.WipeEvery) }

// wipeBefore waits for one of the rare moments in which the cluster can spare a whole broker.
func (c *Cluster) wipeBefore(b *Broker, deadline time.Duration) {
	w := c.world
	lost, permitted := c.heldBy(b.identity)
	if !permitted || b.absent || w.scheduler.Now() < w.unseenTopicUntil {
		w.scheduler.At(c.scope, wipeRetry, func() {
			if w.injecting && w.scheduler.Now() < deadline {
				c.wipeBefore(b, deadline)
			}
		})
		return
	}
	if !w.plan.Strike(fault.WipedDisk, b.name) {
		return
	}
	if len(lost) == 0 {
		// No damaged replica holds back the next loss, but a topic may still be placed on this broker.
		w.unseenTopicUntil = w.scheduler.Now() + commandTime
	}
	was := b.identity
	c.replace(b, lost)
	w.operator.writeOff(b, was)
}

// replace replaces a broker with a new one, and records its replicas as lost.
func (c *Cluster) replace(b *Broker, lost map[id.Partition]id.Replica) {
	w := c.world
	for p, r := range lost { // any order: the replicas are independent
		w.damageMap.markDamaged(p, r)
	}
	w.trace.Event(b.name, "wiped", "%d replicas lost", len(lost))
	c.renew(b, "after losing its disk")
}

// nodesPerRenewal is the distance between the node IDs that one machine can have.
const nodesPerRenewal = 100

// renew powers a broker off, and gives its machine a new node ID and an empty disk.
func (c *Cluster) renew(b *Broker, why string) {
	b.losePower(why)
	c.renewed++
	b.identity = firstNode + id.Node(nodesPerRenewal*c.renewed+b.number)
	b.newDisk()
	b.logs, b.maxLevel = nil, catalog.NewestLevel // a new machine gets the current version
}

// markLostAtCreation records the replicas of new partitions, numbered from first, that were placed on
// wiped brokers. By the time a client learns of the topic, they may already be leaving.
func (c *Cluster) markLostAtCreation(t *catalog.Topic, first int) {
	for n := first; n < len(t.Partitions); n++ {
		for _, placed := range slices.Concat(t.Partitions[n].Replicas, t.Partitions[n].Leaving) {
			if !slices.ContainsFunc(c.brokers, func(b *Broker) bool { return b.identity == placed.Node }) {
				c.world.damageMap.markDamaged(id.Partition{Topic: t.ID, Number: int32(n)}, placed.Replica)
			}
		}
	}
}

// heldBy lists a node's replicas of live partitions, and reports whether all of them may be lost at
// once.
func (c *Cluster) heldBy(node id.Node) (lost map[id.Partition]id.Replica, permitted bool) {
	lost = map[id.Partition]id.Replica{}
	live := c.world.livePartitions()
	for _, r := range c.world.replicas.replicas { // all or nothing: the order does not matter
		if r.node == node && !slices.Contains(live, r.partition) && !c.world.deleted[id.Partition{Topic: r.partition.Topic}] {
			return nil, false // no client has seen this topic's creation yet
		}
	}
	if c.assignedUnseen(node, live) {
		return nil, false
	}
	for _, p := range live {
		members := c.voters(p)
		if members == nil {
			return nil, false
		}
		on := func(m partitions.Placed) bool { return m.Node == node }
		if _, newest := c.leads(p); slices.ContainsFunc(newest.owner.Status().Learners, on) {
			return nil, false // it may become a voter at any moment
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

// assignedUnseen reports whether the committed catalog assigns a node a partition of an internal topic that
// is not in live. That list omits them while the catalogs of the running brokers lag, and the node may be their
// only voter before it has created their replicas. The same goes for a user's partition with one replica, until
// a client has seen it.
func (c *Cluster) assignedUnseen(node id.Node, live []id.Partition) bool {
	on := func(m partitions.Placed) bool { return m.Node == node }
	for t := range c.world.replicas.placements.machine.State().Topics.Values() {
		for n, a := range t.Partitions {
			p := id.Partition{Topic: t.ID, Number: int32(n)}
			needed := t.ID < catalog.FirstUserTopic || len(a.Replicas) == 1 && !c.world.deleted[p]
			if needed && !slices.Contains(live, p) && slices.ContainsFunc(a.Replicas, on) {
				return true
			}
		}
	}
	return false
}
