package actors

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// compactedCluster returns three brokers whose records are all in several compacted segments.
func compactedCluster(t *testing.T, limits Limits) (*walCluster, []compaction.Segment) {
	c := newWALCluster(t, 3, limits)
	c.put(0, 100, "old")
	c.put(0, 50, "new")
	c.compact(c.brokers...)
	return c, c.manifest(c.brokers[0]).Segments
}

// repaired waits until a replica is intact, and checks that it was not replaced.
func (c *walCluster) repaired(b *testBroker, replica id.Replica) {
	c.t.Helper()
	c.within(time.Minute, "repaired", func() bool { return c.intact(b) })
	if now := c.local(b).Replica; now != replica {
		c.t.Fatalf("replica %d was replaced by %d", replica, now)
	}
}

func (c *walCluster) remove(b *testBroker, name string) {
	c.t.Helper()
	if err := os.Remove(c.file(b, name)); err != nil {
		c.t.Fatal(err)
	}
}

func TestScrubRepairsCompactedSegments(t *testing.T) {
	c, segments := compactedCluster(t, Limits{ScrubBytes: 1 << 20, ScrubEvery: time.Second, RestAfter: time.Second})
	b, last := c.followers()[0], segments[len(segments)-1]
	replica := c.local(b).Replica
	c.onChunkRequest(func(_ id.Node, q *chunkRequest) bool {
		if q.segment != last {
			t.Errorf("the intact segment %s was fetched", q.segment.Name())
		}
		return false
	})
	c.corrupt(b, last.Name())
	c.repaired(b, replica)
	c.corrupt(b, manifestFile)
	c.until("the manifest is repaired", func() bool {
		content, _ := os.ReadFile(c.file(b, manifestFile))
		_, err := compaction.ParseManifest(content)
		return err == nil
	})
	c.repaired(b, replica)
	c.checkLeading(b)
}

func TestCompactedDamageIsRepaired(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	b := c.leader(c.p)
	replica := c.local(b).Replica

	c.corrupt(b, segments[0].Name())
	if err := b.fetch(c.p, 0).Err; !errors.Is(err, partitions.ErrNotReady) {
		t.Fatalf("fetch from a damaged segment: %v", err)
	}
	c.repaired(b, replica)

	c.corrupt(b, segments[1].Name()) // found by a pass
	c.put(50, 60, "newer")
	c.compact(c.brokers...)
	c.repaired(b, replica)

	for _, damage := range []func(){
		func() { c.remove(b, c.manifest(b).Segments[1].Name()) },
		func() { c.corrupt(b, "manifest") },
		func() { c.remove(b, "manifest") },
	} {
		b.kill()
		damage()
		b.start()
		c.repaired(b, replica)
		c.checkLeading(b)
	}
}

// No replica is intact, and none may be replaced.
func TestQuarantinedReplicasRepairEachOther(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	replicas := map[*testBroker]id.Replica{}
	for i, b := range c.brokers {
		replicas[b] = c.local(b).Replica
		b.kill()
		c.remove(b, segments[i].Name())
		c.corrupt(b, segments[(i+1)%3].Name())
	}
	c.brokers[0].start()
	c.brokers[1].start()
	c.pass(2 * time.Minute) // both lack segment 1
	c.brokers[2].start()
	for _, b := range c.brokers {
		c.repaired(b, replicas[b])
	}
	c.checkLeading(c.brokers[0])
}

// The peers have run another pass, and no longer have the damaged segment.
func TestRepairAdoptsANewerSet(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	b := c.followers()[0]
	replica := c.local(b).Replica
	b.kill()
	c.remove(b, segments[0].Name())
	c.put(40, 60, "")
	c.compact(c.leader(c.p), c.followers()[0])
	b.start()
	c.repaired(b, replica)
	c.checkLeading(b)
}

// A replica that has lost its vote must be replaced, but it has the last good copy of a segment.
func TestReplacementWaitsForAnIntactLeader(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	leader, lost, other := c.leader(c.p), c.followers()[0], c.followers()[1]
	old := c.local(lost).Replica
	lost.kill()
	c.remove(lost, "hardstate")
	c.corrupt(leader, segments[1].Name())
	c.corrupt(other, segments[1].Name())
	lost.start()
	c.within(2*time.Minute, "replaced", func() bool { return c.local(lost).Replica != old && c.intact(lost) })
	c.checkLeading(lost)
}

// The peers have removed the lost entries by compaction, so the replica is replaced.
func TestEntriesLostBelowCompactedLogs(t *testing.T) {
	c, _ := compactedCluster(t, Limits{})
	b := c.followers()[0]
	old := c.local(b).Replica
	c.put(0, 30, "newer")
	c.pass(time.Second)
	b.kill()
	c.compact(c.leader(c.p), c.followers()[0])
	c.corrupt(b, strings.Repeat("[0-9]", 20))
	b.start()
	c.within(time.Minute, "replaced", func() bool { return c.local(b).Replica != old && c.intact(b) })
	c.checkLeading(b)
}

func TestOnlyReplicaServesOtherSegments(t *testing.T) {
	c, segments := compactedCluster(t, Limits{})
	b := c.leader(c.p)
	c.assign(b)
	c.corrupt(b, segments[0].Name())
	if err := b.fetch(c.p, 0).Err; !errors.Is(err, partitions.ErrDamaged) {
		t.Fatalf("fetch from the damaged segment: %v", err)
	}
	c.pass(time.Second)
	c.put(0, 1, "newer")
	if a := b.fetch(c.p, segments[1].First); a.Err != nil || len(a.Batches) == 0 {
		t.Fatalf("fetch from the next segment: %+v", a)
	}
}
