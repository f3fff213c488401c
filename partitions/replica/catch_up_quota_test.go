package replica_test

import (
	"errors"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// testQuota is a CatchUpQuota that the test controls.
type testQuota struct{ left, spent, urgent int }

func (r *testQuota) Allowance() int { return max(r.left, 0) }

func (r *testQuota) Spend(bytes int, urgent bool) {
	if urgent {
		r.urgent += bytes
		return
	}
	r.left -= bytes
	r.spent += bytes
}

// newLaggard returns a group of three with a quota. One follower is back up after missing so many
// records that most are no longer in memory.
func newLaggard(t *testing.T, missed int) (g *group, leader, laggard id.Replica, quota *testQuota) {
	quota = &testQuota{}
	g = newGroup(t, 41, 0)
	g.limits, g.quota = replica.Limits{TailBytes: 500}, quota
	for r := id.Replica(1); r <= 3; r++ {
		g.add(r, founder(r, placed(1, 2, 3)))
	}
	leader = g.lead()
	laggard = leader%3 + 1
	g.crash(laggard)
	for range missed {
		g.produce(leader)
		g.settle()
	}
	g.start(laggard)
	return g, leader, laggard, quota
}

func (g *group) last(r id.Replica) id.Index { return g.members[r].replica.Status().Last }

// A lagging follower gets what the quota allows, plus at most one entry, and delays no write.
func TestFollowersCatchUpAtThePace(t *testing.T) {
	g, leader, laggard, quota := newLaggard(t, 200)
	began := g.last(laggard)
	g.tick(4 * partitions.ElectionTicks)
	if got := g.last(laggard); got != began || quota.spent+quota.urgent != 0 {
		t.Fatalf("it came from entry %d to %d, %d bytes were read though none were allowed", began, got, quota.spent+quota.urgent)
	}
	size := len(g.members[leader].log.entries[3].Payload)
	for round := range 20 {
		spent := quota.spent
		quota.left = 5 * size
		g.produce(leader)
		g.tick(2 * partitions.HeartbeatTicks)
		if len(g.pending) > 0 {
			t.Fatalf("round %d: who wrote waits: %s", round, g.describe())
		}
		if read := quota.spent - spent; read < 5*size || read >= 6*size {
			t.Fatalf("round %d: %d bytes were read, %d allowed", round, read, 5*size)
		}
	}
	quota.left = 1 << 30
	g.tick(2 * partitions.HeartbeatTicks)
	if got, want := g.last(laggard), g.last(leader); got != want || quota.urgent != 0 {
		t.Errorf("it is at entry %d of %d in the end, %d bytes were urgent", got, want, quota.urgent)
	}
	g.compare()
}

// The quota does not apply if the quorum needs the lagging follower.
func TestNoPaceForWhomAQuorumWaits(t *testing.T) {
	g, leader, laggard, quota := newLaggard(t, 200)
	g.crash(6 - leader - laggard)
	g.produce(leader)
	g.tick(partitions.ElectionTicks)
	if len(g.pending) > 0 || quota.urgent == 0 || quota.spent > 0 {
		t.Errorf("%d requests wait; %d bytes were read as urgent, %d at the pace: %s", len(g.pending), quota.urgent, quota.spent, g.describe())
	}
	g.compare()
}

// A leader reports which follower lags, by how much, and its progress.
func TestALeaderTellsWhoIsBehind(t *testing.T) {
	g, leader, laggard, quota := newLaggard(t, 200)
	follower := func(r id.Replica) partitions.PeerStatus {
		for _, p := range g.members[leader].replica.Describe().Peers {
			if p.Replica == r {
				return p
			}
		}
		t.Fatalf("replica %d is no follower of replica %d", r, leader)
		return partitions.PeerStatus{}
	}
	holds := func(r id.Replica) (records id.Offset) { // a batch has one
		for _, e := range g.members[r].log.entries {
			if e.Type == partitions.EntryBatch {
				records++
			}
		}
		return records
	}
	g.tick(4 * partitions.ElectionTicks)
	before, level := follower(laggard), follower(6-leader-laggard)
	if !before.Active || before.State != partitions.StateBehind || before.Match != g.last(laggard) || before.Next != holds(laggard) {
		t.Errorf("status of a follower that has %d of %d entries: %+v", g.last(laggard), g.last(leader), before)
	}
	if level.State != "replicate" || level.Match != g.last(leader) || level.Next != 200 {
		t.Errorf("status of a follower that has all %d entries: %+v", g.last(leader), level)
	}
	quota.left = 50 * len(g.members[leader].log.entries[3].Payload)
	g.tick(2 * partitions.HeartbeatTicks)
	if closer := follower(laggard); closer.State != partitions.StateBehind || closer.Match <= before.Match || closer.Next != holds(laggard) || closer.Next < 50 {
		t.Errorf("status 50 entries later: %+v, before: %+v", closer, before)
	}
	quota.left = 1 << 30
	g.tick(2 * partitions.HeartbeatTicks)
	if now := follower(laggard); now.State != "replicate" || now.Match != g.last(leader) || now.Next != 200 {
		t.Errorf("status of a follower that has caught up to entry %d: %+v", g.last(leader), now)
	}
	if got := g.members[laggard].replica.Followers(); got != nil {
		t.Errorf("a follower has followers: %+v", got)
	}
}

// A follower whose last entry is in flight is not StateBehind just because the leader has dropped
// its cache. It gets the entry from the log.
func TestDroppedCacheMakesNoFollowerBehind(t *testing.T) {
	g, leader, laggard, quota := newLaggard(t, 1)
	r := g.members[leader].replica
	for drops, want := range []bool{false, false, true} {
		behind := slices.ContainsFunc(r.Followers(), func(f partitions.PeerStatus) bool { return f.State == partitions.StateBehind })
		if behind != want || (r.CachedBytes() == 0) != (drops > 0) {
			t.Errorf("after %d drops: behind is %v, with %d bytes cached", drops, behind, r.CachedBytes())
		}
		r.DropCache()
	}
	quota.left = 1 << 30
	g.tick(2 * partitions.HeartbeatTicks)
	if got, want := g.last(laggard), g.last(leader); got != want {
		t.Errorf("it is at entry %d of %d in the end", got, want)
	}
	g.compare()
}

type throttledQuota struct{ testQuota }

func (*throttledQuota) Throttled() bool { return true }

// The backlog has fewer entries than an unthrottled learner may lack when it becomes a voter.
func TestThrottledLearnerReadsItsBacklogFirst(t *testing.T) {
	quota := &throttledQuota{}
	g := newGroup(t, 41, 0)
	g.limits, g.quota = replica.Limits{TailBytes: 100}, quota
	g.add(1, founder(1, placed(1)))
	for range 20 {
		g.produce(g.lead())
		g.settle()
	}
	g.add(2, empty(2))
	g.assign(1, 2)
	quota.left = 1
	g.tick(4 * partitions.ElectionTicks)
	if s := g.members[1].replica.Status(); len(s.Learners) != 1 || quota.urgent != 0 {
		t.Fatalf("%d bytes bypassed the throttle: %s", quota.urgent, g.describe())
	}
	quota.left = 1 << 20
	g.tick(4 * partitions.ElectionTicks)
	if g.lead() != 2 {
		t.Errorf("the move has not ended: %s", g.describe())
	}
}

func TestTransferTo(t *testing.T) {
	g, leader, laggard, _ := newLaggard(t, 200)
	g.tick(partitions.HeartbeatTicks)
	replica, other := g.members[leader].replica, 6-leader-laggard
	if _, err := replica.TransferTo(laggard); !errors.Is(err, partitions.ErrUnavailable) {
		t.Errorf("to a lagging voter: %v", err)
	}
	if leads, err := replica.TransferTo(other); leads || err != nil {
		t.Fatalf("to an in-sync voter: %v, %v", leads, err)
	}
	g.collect(leader)
	g.settle()
	if leads, err := g.members[other].replica.TransferTo(other); !leads || err != nil {
		t.Errorf("after the transfer: %v, %v: %s", leads, err, g.describe())
	}
}
