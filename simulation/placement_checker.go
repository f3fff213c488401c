package simulation

import (
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// placementChecker checks the replication factor of the partitions that brokers place. It applies the
// committed commands to a catalog of its own, so that it sees the membership at each creation.
type placementChecker struct {
	world   *World
	machine *catalog.StateMachine
	// smallUntil is the last time at which the cluster had fewer than three active brokers.
	smallUntil time.Duration
	// requested has the time of the admin's first request that left a topic's placement to a broker.
	requested map[id.Topic]time.Duration
	// explicit has the topics that the admin creates with placements of its own.
	explicit map[id.Topic]bool
}

func newPlacementChecker(w *World) *placementChecker {
	return &placementChecker{
		world: w, machine: catalog.NewStateMachine(),
		requested: map[id.Topic]time.Duration{}, explicit: map[id.Topic]bool{},
	}
}

// request records that a broker is asked to place partitions of a topic.
func (c *placementChecker) request(name string) {
	if _, known := c.requested[id.Topic(name)]; !known {
		c.requested[id.Topic(name)] = c.world.scheduler.Now()
	}
}

// committed applies a batch of the catalog, and checks the partitions that it creates.
func (c *placementChecker) committed(base id.Offset, commands []byte) {
	before := c.machine.State()
	if !c.world.several() || base != before.Version { // after a gap, the membership is unknown
		return
	}
	inactive := func(n id.Node) bool { return before.Nodes[n].State != catalog.Active }
	if len(slices.DeleteFunc(before.NodeIDs(), inactive)) < 3 {
		c.smallUntil = c.world.scheduler.Now()
	}
	c.machine.Apply(base, commands)
	for t := range c.machine.State().StoredTopics() {
		if old := before.StoredTopic(t.ID); old != nil {
			c.check(t, len(old.Partitions))
		} else if !c.explicit[t.Name] {
			c.check(t, 0)
		}
	}
}

// check checks a topic's new partitions, which are numbered from first.
func (c *placementChecker) check(t *catalog.Topic, first int) {
	w := c.world
	w.cluster.markLostAtCreation(t, first)
	want := t.Replicas()
	// The command may have been in flight while the third broker joined.
	if earliest := max(c.requested[t.Name], w.scheduler.Now()-commandTime); want == 0 && c.smallUntil < earliest {
		want = 3
	}
	for n := first; n < len(t.Partitions); n++ {
		if got := len(t.Partitions[n].Replicas); got < want {
			w.violate(oracle.NewViolation("too-few-replicas",
				"partition %d of %s was created with replication factor %d, but the membership calls for %d",
				n, t.Name, got, want))
		}
	}
}
