package actors

import (
	"fmt"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestCatalogLogIsTrimmed(t *testing.T) {
	c := newCluster(t, 2, Limits{InternalLogBytes: 256})
	leader := c.brokers[0]
	trimmed := func() bool {
		var got responses[partitions.Status]
		leader.node.Router().Describe(catalog.Partition(), got.take)
		c.run()
		return got.only(t).LogStart > 0
	}
	for i := range 10 {
		c.create(leader, id.Topic(fmt.Sprint("t", i)), 1, leader)
	}
	c.until("the log is trimmed", trimmed)
	for _, b := range c.brokers {
		b.kill()
		b.startAgain()
	}
	c.sameCatalog(c.brokers[1])
	if c.brokers[1].node.Router().Catalog().Topic("t0") == nil {
		t.Error("the first topic is lost")
	}
}

func TestRegisterFloorSparesUncreatedReplicas(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	b := c.brokers[0]
	c.create(b, "elsewhere", 1, c.brokers[1])
	here := c.create(b, "here", 2, b).Partitions[0].Replicas[0].Replica
	s := b.node.Router().Catalog()
	if got := firstUncreated(s, b.id, b.disk.Registered); got != s.NextReplica {
		t.Errorf("with all replicas created, got %d, want %d", got, s.NextReplica)
	}
	if got := firstUncreated(s, b.id, func(r id.Replica) bool { return r != here }); got != here {
		t.Errorf("got %d, want the uncreated replica %d", got, here)
	}
}
