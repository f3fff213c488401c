package replica_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// leaseRoundTicks is how long the leader takes to learn that a follower serves.
	leaseRoundTicks = 4 * partitions.HeartbeatTicks
	leaseTicks      = int(replica.ReadLease / (partitions.TickMillis * time.Millisecond))
)

// readGroup is a group whose followers hold read leases, with two committed records.
type readGroup struct {
	*group
	leader, follower id.Replica
	fetched          []partitions.FetchAnswer
}

func newReadGroup(t *testing.T) *readGroup {
	g := &readGroup{}
	g.group, g.leader = newPlainGroup(t, 1)
	g.follower, g.followerReads = g.leader%3+1, true
	g.observe = func(_ id.Replica, o *replica.Outbox) { g.fetched = append(g.fetched, o.Fetched...) }
	g.produceTogether(g.leader, 2, 10)
	g.tick(leaseRoundTicks)
	return g
}

// fetch reads from the follower, and returns the response, or nil if the fetch is parked.
func (g *readGroup) fetch(offset id.Offset, wait time.Duration) *partitions.FetchAnswer {
	now := moment(g.now).Elapsed
	g.members[g.follower].replica.Reads().Fetch(partitions.Fetch{Offset: offset, MaxBytes: 1 << 20, Until: now + wait, Follower: true}, now)
	g.collect(g.follower)
	return g.response()
}

func (g *readGroup) response() (a *partitions.FetchAnswer) {
	if len(g.fetched) > 0 {
		a, g.fetched = &g.fetched[0], nil
	}
	return a
}

func (g *readGroup) wantServing(want bool) {
	g.t.Helper()
	a := g.fetch(0, 0)
	listed := slices.Contains(g.members[g.leader].replica.Reads().AppendReadReplicas(nil), nodeOf(g.follower))
	if _, published := g.members[g.follower].replica.Reads().FollowerBounds(); published != want || listed != want ||
		errors.Is(a.Err, partitions.ErrNotLeader) == want {
		g.t.Fatalf("want serving %t: published %t, listed by the leader %t, response %+v", want, published, listed, a)
	}
}

func TestFollowerServesOnlyCommittedRecords(t *testing.T) {
	g := newReadGroup(t)
	g.cut = func(_, to id.Replica) bool { return to == g.leader }
	g.produceTogether(g.leader, 1, 10)
	g.settle()
	if a := g.fetch(0, 0); a.Err != nil || !a.Follower || len(a.Batches) != 2 || a.HighWatermark != 2 {
		t.Fatalf("with a third record that is stored and not committed: %+v", a)
	}
	g.members[g.follower].replica.Reads().Fetch(partitions.Fetch{MaxBytes: 1}, moment(g.now).Elapsed)
	if g.collect(g.follower); !errors.Is(g.response().Err, partitions.ErrNotLeader) {
		t.Fatal("the follower served a fetch that was meant for the leader")
	}
}

func TestFollowerWaitsAboveItsEnd(t *testing.T) {
	g := newReadGroup(t)
	if a := g.fetch(100, 0); a.Err != nil || len(a.Batches) > 0 {
		t.Fatalf("without a wait: %+v", a)
	}
	if a := g.fetch(3, time.Minute); a != nil {
		t.Fatalf("it did not wait: %+v", a)
	}
	g.tick(partitions.HeartbeatTicks) // the leader learns of the reader
	g.produceTogether(g.leader, 2, 10)
	g.settle() // without a heartbeat
	if a := g.response(); a == nil || len(a.Batches) != 1 || a.HighWatermark != 4 {
		t.Fatalf("after the commit: %+v", a)
	}
}

func TestCommitsAreCoalescedWithoutReaders(t *testing.T) {
	g := newReadGroup(t)
	appends := func() int {
		counts := g.countMessages()
		g.produceTogether(g.leader, 1, 10)
		g.settle()
		return counts[replica.KindAppend]
	}
	if n := appends(); n != 2 {
		t.Fatalf("%d appends without readers", n)
	}
	g.tick(partitions.HeartbeatTicks)
	g.members[g.follower].replica.Reads().NoteReader()
	g.tick(8 * leaseTicks) // a reader of an idle partition is silent
	if n := appends(); n != 3 {
		t.Fatalf("%d appends with a reader at one follower", n)
	}
	g.tick(8 * leaseTicks)
	if n := appends(); n != 2 {
		t.Fatalf("%d appends after the reader has left", n)
	}
}

func TestFollowerLosesItsLease(t *testing.T) {
	for name, lost := range map[string]func(g *readGroup, from, to id.Replica) bool{
		"cut off":          func(g *readGroup, from, to id.Replica) bool { return from == g.follower || to == g.follower },
		"its replies lost": func(g *readGroup, from, _ id.Replica) bool { return from == g.follower },
		"only gets heartbeats": func(g *readGroup, _, to id.Replica) bool {
			m, _ := replica.ParseMessage(g.currentMessage)
			return to == g.follower && m.Kind() == replica.KindAppend
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := newReadGroup(t)
			g.wantServing(true)
			g.fetch(2, time.Minute)
			g.cut = func(from, to id.Replica) bool { return lost(g, from, to) }
			g.produceTogether(g.leader, 1, 10)
			g.tick(leaseTicks)
			// If only its replies are lost, it still gets the record.
			if a := g.response(); a == nil || !errors.Is(a.Err, partitions.ErrNotLeader) && len(a.Batches) == 0 {
				t.Fatalf("the parked fetch: %+v", a)
			}
			g.wantServing(false)
			g.cut = func(_, _ id.Replica) bool { return false }
			g.tick(2 * leaseRoundTicks)
			g.wantServing(true)
		})
	}
}

// The heartbeats that waited for a paused follower do not renew its lease.
func TestPausedFollowerDoesNotServe(t *testing.T) {
	g := newReadGroup(t)
	var delayed []sent
	g.cut = func(from, to id.Replica) bool {
		if to == g.follower {
			delayed = append(delayed, sent{from, to, g.currentMessage})
		}
		return to == g.follower
	}
	g.tick(partitions.HeartbeatTicks)
	g.now += id.Timestamp(replica.ReadLease.Milliseconds())
	g.cut, g.network = func(_, _ id.Replica) bool { return false }, delayed
	g.settle()
	if a := g.fetch(0, 0); len(delayed) == 0 || !errors.Is(a.Err, partitions.ErrNotLeader) {
		t.Fatalf("after %d delayed messages: %+v", len(delayed), a)
	}
}

func TestFollowerLeavesDeletedOffsetsToTheLeader(t *testing.T) {
	g := newReadGroup(t)
	g.members[g.leader].replica.DeleteRecords(partitions.DeleteRecords{Before: 1}, moment(g.now))
	g.collect(g.leader)
	g.tick(partitions.HeartbeatTicks + 1)
	if a := g.fetch(0, 0); !errors.Is(a.Err, partitions.ErrNotLeader) {
		t.Fatalf("%+v", a)
	}
}

func TestHeartbeatsAreUnchangedWithoutFollowerReads(t *testing.T) {
	g, leader := newPlainGroup(t, 1)
	g.cut = func(_, _ id.Replica) bool {
		const logTerm, commit, hint = 3 + 3*8, 3 + 5*8, 3 + 6*8
		b := g.currentMessage
		if lease := slices.Concat(b[logTerm:commit], b[hint:hint+8]); slices.Max(lease) != 0 {
			t.Fatalf("a heartbeat or reply has the lease fields %x", lease)
		}
		return false
	}
	g.tick(leaseRoundTicks)
	if nodes := g.members[leader].replica.Reads().AppendReadReplicas(nil); len(nodes) > 0 {
		t.Fatalf("read replicas: %v", nodes)
	}
}
