package actors

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
	"troupe/wal"
)

// leaveBehind kills a follower, and then writes and compacts so that it needs a snapshot.
func (c *walCluster) leaveBehind() (away *testBroker) {
	c.put(0, 100, "old")
	away = c.followers()[0]
	c.compact(away)
	away.kill()
	c.put(0, 100, "new")
	c.compact(c.leader(c.p), c.followers()[0])
	return away
}

// The replica has the old values, and the tombstones are purged before it returns.
func TestReturningReplicaDoesNotResurrectDeletedKeys(t *testing.T) {
	c := newWALCluster(t, 3, Limits{})
	c.put(0, 100, "old")
	c.compact(c.brokers...)
	away := c.followers()[0]
	had := c.manifest(away)
	away.kill()
	c.put(70, 90, "")
	c.put(90, 100, "new")
	leader := c.leader(c.p)
	c.compact(leader)
	c.within(time.Minute, "the tombstones are purged", func() bool { return c.manifest(leader).Records() == 80 })
	c.pass(3 * time.Second)

	fetched := 0
	c.onChunkRequest(func(_ id.Node, q *chunkRequest) bool {
		fetched++
		if had.Lists(q.segment) {
			t.Errorf("%s was fetched again", q.segment.Name())
		}
		return false
	})
	away.start()
	c.until("caught up", func() bool { return c.local(away).Counts.SnapshotsInstalled == 1 })
	if !slices.ContainsFunc(c.manifest(away).Segments, had.Lists) || fetched == 0 {
		t.Errorf("%d chunks were fetched; segments before: %v, after: %v", fetched, had.Segments, c.manifest(away).Segments)
	}
	c.checkLeading(away)
	away.restart(0)
	c.until("open", func() bool { return c.intact(away) })
	c.checkLeading(away)
}

func TestPullContinuesWithANewLeader(t *testing.T) {
	c := newWALCluster(t, 5, Limits{})
	away := c.leaveBehind()
	old := c.leader(c.p)
	segments := c.manifest(old).Segments
	stalled := false
	c.onChunkRequest(func(to id.Node, q *chunkRequest) bool {
		if to != old.id && q.segment == segments[0] {
			t.Error("the first segment was fetched again")
		}
		lost := to == old.id && q.segment == segments[2] && q.position > 0
		stalled = stalled || lost
		return lost
	})
	away.start()
	c.until("stalled", func() bool { return stalled })
	if s := c.local(away); s.Counts.SnapshotsInstalled != 0 || s.Compaction.End != 100 {
		t.Fatalf("during the pull: %+v", s)
	}
	old.kill()
	c.until("caught up", func() bool { return c.local(away).Counts.SnapshotsInstalled == 1 })
	c.checkLeading(away)
	files, _ := filepath.Glob(filepath.Join(filepath.Dir(c.file(away, "manifest")), compaction.SegmentPrefix+"*"))
	if len(files) != len(segments) {
		t.Errorf("files of %d segments: %v", len(segments), files)
	}
}

// The leader learns of the damage from the replica that copies it.
func TestPullFromADamagedLeader(t *testing.T) {
	c := newWALCluster(t, 3, Limits{})
	away := c.leaveBehind()
	leader := c.leader(c.p)
	c.corrupt(leader, c.manifest(leader).Segments[1].Name())
	away.start()
	c.until("both are intact", func() bool { return c.intact(leader) && c.local(away).Counts.SnapshotsInstalled == 1 })
	c.checkLeading(away)
}

func TestPullWaitsForDiskSpaceAndSurvivesWriteErrors(t *testing.T) {
	c := newWALCluster(t, 3, Limits{})
	away := c.leaveBehind()
	before := away.disk.space
	away.disk.space.Free = partitions.DefaultReserve(before.Total) + 2000 // less than the segments
	c.onChunkRequest(func(id.Node, *chunkRequest) bool {
		t.Error("a chunk was requested without room for its segment")
		return false
	})
	away.start()
	c.until("reported", func() bool { return strings.Contains(c.local(away).Problem, "free above the disk reserve") })

	c.lose, away.disk.space = nil, before
	writes := 0
	c.disks[away].fail = func(s wal.Step) error {
		if s.Kind == wal.StepWrite && len(s.Bytes) == int(c.limits.PullChunkBytes) {
			writes++
			if writes == 5 {
				return errors.New("injected write error")
			}
		}
		return nil
	}
	c.within(time.Minute, "caught up", func() bool { return c.local(away).Counts.SnapshotsInstalled == 1 && c.intact(away) })
	if writes <= 5 {
		t.Errorf("only %d writes", writes)
	}
	c.checkLeading(away)
}

// A throttled move takes minutes. It is not canceled, and the leader's segments stay as they are.
func TestThrottledMoveOfCompactedData(t *testing.T) {
	testenv.Long(t)
	c := newWALCluster(t, 4, Limits{})
	c.put(0, 100, "old")
	c.compact(c.brokers[1:]...)
	const rate = 50
	router, target, leader := c.brokers[0].node.Router(), c.brokers[0], c.leader(c.p)
	before := c.manifest(leader)
	var done responses[error]
	take := func(_ *catalog.Topic, err error) { done.take(err) }
	admin.New(router).AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.LeaderThrottledRate: "50"}}, done.take)
	router.AlterTopic(catalog.AlterTopic{Topic: c.p.Topic, Set: map[string]string{
		"leader.replication.throttled.replicas": "*", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01",
	}}, take)
	admin.New(router).Assign(catalog.Assign{Partition: c.p, Nodes: []id.Node{leader.id, c.followers()[0].id, target.id}, If: catalog.AnyVersion, Pinned: true}, take)
	c.until("assigned", func() bool { return len(done.all) == 3 })
	if err := errors.Join(done.all...); err != nil {
		t.Fatal(err)
	}
	began := c.Now().Elapsed
	c.pass(5 * time.Second)
	c.put(0, 100, "new")
	c.pass(time.Minute)
	s := leader.status(c.p)
	i := slices.IndexFunc(s.Peers, func(p partitions.PeerStatus) bool { return p.Node == target.id })
	if i < 0 || !s.Peers[i].Active || !s.Peers[i].Learner || s.Peers[i].Match != 0 || s.Compaction.End != before.Through {
		t.Fatalf("during the move: %+v", s)
	}
	c.within(5*time.Minute, "pulled", func() bool { return c.local(target).Counts.SnapshotsInstalled > 0 })
	if took, want := c.Now().Elapsed-began, time.Duration(before.Bytes()/rate)*time.Second; took < want*9/10 || took > want*12/10 {
		t.Errorf("%d bytes at %d bytes per second took %v", before.Bytes(), rate, took)
	}
	c.within(5*time.Minute, "moved", func() bool { return !moving(router.Catalog()) })
	c.checkLeading(target)
}
