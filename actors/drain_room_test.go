package actors

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestCheckDrainRoom(t *testing.T) {
	c := newSizedCluster(t, 4)
	expect := func(want error) {
		t.Helper()
		c.pass(4 * time.Second)
		for _, b := range c.brokers[:3] {
			var done responses[error]
			b.node.Router().CheckDrainRoom(4, done.take)
			c.until("checked", func() bool { return len(done.all) > 0 })
			if err := done.only(t); !errors.Is(err, want) {
				t.Fatalf("broker %d: %v, want %v", b.id, err, want)
			}
		}
	}
	expect(nil)
	for _, d := range c.disks {
		d.room = 8 * testPartitionBytes
	}
	expect(catalog.ErrNodeInUse)
	c.brokers[3].kill()
	expect(nil)
	c.lose = func(_, _ id.Node, frame []byte) bool { return isCapacity(frame) }
	c.brokers[3].start()
	expect(partitions.ErrNotReady)
}

// The replicas' bytes would fit in either case.
func TestCheckDrainRoomCountsInodes(t *testing.T) {
	for inodes, want := range map[int64]error{4: catalog.ErrNodeInUse, 400: nil} {
		c := newSizedCluster(t, 4)
		for _, d := range c.disks {
			d.room, d.perInode = inodes<<20, 1<<20
		}
		c.pass(4 * time.Second)
		var done responses[error]
		c.brokers[0].node.Router().CheckDrainRoom(4, done.take)
		c.until("checked", func() bool { return len(done.all) > 0 })
		if err := done.only(t); !errors.Is(err, want) {
			t.Errorf("%d free inodes: %v, want %v", inodes, err, want)
		}
	}
}

func TestCheckDrainRoomWaitsForNewReports(t *testing.T) {
	c := newSizedCluster(t, 4)
	for _, d := range c.disks {
		d.room = 20 * testPartitionBytes
	}
	c.pass(4 * time.Second)
	for _, want := range []error{nil, catalog.ErrNodeInUse} {
		var done responses[error]
		c.brokers[0].node.Router().CheckDrainRoom(4, done.take)
		c.until("checked", func() bool { return len(done.all) > 0 })
		if err := done.only(t); !errors.Is(err, want) {
			t.Fatalf("%v, want %v", err, want)
		}
		for _, d := range c.disks {
			d.room = 8 * testPartitionBytes
		}
	}
}

func TestEveryBrokerSaysThatARebuildLacksRoom(t *testing.T) {
	c := newSizedCluster(t, 3)
	b := c.brokers[(slices.Index(c.brokers, c.leader(catalog.Partition()))+1)%3]
	configure := c.configure
	c.configure = func(b *testBroker, o *Options) {
		configure(b, o)
		c.disks[b.id].room = 9 * testPartitionBytes
	}
	b.kill()
	b.memoryOf(at(c.topic, 0)).damage = &partitions.Damage{Kind: partitions.DamageAmnesia, Reason: "no vote"}
	c.lose = func(_, _ id.Node, frame []byte) bool { return isCapacity(frame) }
	b.start()
	c.pass(reportWait / 4) // the leader hears of the damage before it hears of the smaller disk
	c.lose = nil
	c.pass(10 * time.Second)
	for _, other := range c.brokers {
		if got := fmt.Sprint(other.node.Cluster().Nodes); !strings.Contains(got, "the rebuild waits for disk space") {
			t.Errorf("broker %d: %s", other.id, got)
		}
	}
	c.disks[b.id].room *= 2
	c.until("rebuilt", func() bool { return len(b.node.Problems()) == 0 })
}

func TestElasticDiskOfAnEarlierReleaseHasRoom(t *testing.T) {
	c := newSizedCluster(t, 4)
	before := c.replicasOn(4)
	c.disks[4].room = 1<<63 - 1<<30
	c.expectReplicas(4, before, before)
	if got := c.brokers[0].node.shared.capacities.disks.Load().Disks[4]; got.Total > 2*partitions.MaxDiskBytes {
		t.Errorf("%+v", got)
	}
}

func TestQuotaDeletesNoAbandonedLog(t *testing.T) {
	space := partitions.Space{Total: 1 << 40, Limit: partitions.SpaceQuota}
	if got := expiryReasons([]partitions.AbandonedLog{{Bytes: 1 << 20}}, &Limits{}, 0, space, 1<<30); got[0] != "" {
		t.Error(got)
	}
}
