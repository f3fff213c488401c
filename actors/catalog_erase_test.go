package actors

import (
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// unregisteringDisk creates the directories of users' topics, and then fails to register them.
type unregisteringDisk struct {
	*memoryDisk
	left      map[id.Replica]id.Partition
	removeErr error
}

func (d *unregisteringDisk) Create(p id.Partition, r id.Replica, c *partitions.Checkpoint, s partitions.HardState) error {
	if p.Topic < catalog.FirstUserTopic {
		return d.memoryDisk.Create(p, r, c, s)
	}
	d.left[r] = p
	return errDisk
}

func (d *unregisteringDisk) RemoveUnregistered(p id.Partition, r id.Replica) error {
	if d.removeErr == nil && d.left[r] == p {
		delete(d.left, r)
	}
	return d.removeErr
}

func TestDeletedTopicLeavesNoFailedCreation(t *testing.T) {
	c := newStoppedCluster(t, Limits{}, 0)
	b := c.brokers[0]
	disk := &unregisteringDisk{memoryDisk: b.disk, left: map[id.Replica]id.Partition{}, removeErr: errDisk}
	c.configure = func(_ *testBroker, o *Options) { o.Seams.Disk = disk }
	c.startAll()
	admin.New(b.node.Router()).DeleteTopic(c.create(b, "t", 1, b).ID, func(error) {})
	c.pass(5 * time.Second)
	if doomed := b.node.Router().Catalog().Doomed; len(disk.left) != 1 || len(doomed) != 1 {
		t.Fatalf("while the removal fails: the disk has %v, and the catalog %v", disk.left, doomed)
	}
	disk.removeErr = nil
	c.pass(b.node.shared.limits.RestartDelayMost)
	c.until("erased", func() bool { return len(disk.left) == 0 && len(b.node.Router().Catalog().Doomed) == 0 })
}
