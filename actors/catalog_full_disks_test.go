package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions/id"
)

// Brokers report a full disk to each other. Moves to that disk are canceled, and start again after
// it has had free space for RoomAfter.
func TestMovesThatFindNoRoom(t *testing.T) {
	c := newCluster(t, 4, Limits{CancelAfter: 3 * time.Second, RoomAfter: 5 * time.Second})
	full := c.brokers[3]
	c.lose = func(_, to id.Node, frame []byte) bool { return to == full.id && frame[1] == frameMessages } // nothing arrives there
	topic := c.create(c.brokers[0], "t", 8, c.brokers[0], c.brokers[1], c.brokers[2])
	held := func() (n int) {
		for _, a := range c.brokers[0].node.Router().Catalog().Topics.At(topic.ID).Partitions {
			if slices.Contains(nodesOf(a.All()), full.id) {
				n++
			}
		}
		return n
	}
	c.until("moves to the new broker", func() bool { return held() > 0 })
	full.setFreeMiB(0)
	c.until("taken back", func() bool { return held() == 0 })
	for _, b := range c.brokers {
		if seen := b.node.shared.disks(b.node.Router().Catalog()); len(seen) != 1 || !b.node.shared.full(full.id) {
			t.Errorf("broker %d knows of full disks: %v", b.id, seen)
		}
	}
	c.lose = nil
	full.setFreeMiB(900)
	c.pass(4 * time.Second)
	if n := held(); n > 0 {
		t.Errorf("%d replicas move there at once", n)
	}
	c.until("its share", func() bool { return held() > 4 })
}

// setFreeMiB sets the free space on the broker's disk, in MiB.
func (b *testBroker) setFreeMiB(free int64) {
	b.disk.mu.Lock()
	defer b.disk.mu.Unlock()
	b.disk.space.Free = free << 20
}
