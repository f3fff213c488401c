package replica_test

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// TestCongestionDelaysElections withholds all messages for longer than any election timeout.
func TestCongestionDelaysElections(t *testing.T) {
	for _, congested := range []bool{false, true} {
		g := newGroup(t, 1, 3)
		leader := g.lead()
		g.tick(partitions.ElectionTicks)
		following := func() (n int) {
			for _, r := range g.order {
				if g.members[r].replica.RaftStatus().Leader == leader {
					n++
				}
			}
			return n
		}
		g.congested, g.cut = congested, func(id.Replica, id.Replica) bool { return true }
		g.tick(3 * partitions.ElectionTicks)
		if got, want := following(), map[bool]int{true: 3}[congested]; got != want {
			t.Errorf("congested=%v: %d replicas still have their leader, want %d", congested, got, want)
		}
		g.tick(2 * replica.CongestedSlowdown * partitions.ElectionTicks)
		if got := following(); got != 0 {
			t.Errorf("congested=%v: %d replicas never give up their leader", congested, got)
		}
	}
}

const slowRoundTrip = 600 * time.Millisecond

// stall advances one replica's clock while no message is delivered.
func (g *group) stall(r id.Replica, length time.Duration) {
	for range length.Milliseconds() / partitions.TickMillis {
		g.now += partitions.TickMillis
		g.members[r].replica.Tick(moment(g.now).Elapsed)
		g.collect(r)
	}
}

func TestLeaderOutlastsAStallOfASlowLink(t *testing.T) {
	for _, c := range []struct {
		roundTrip, stall time.Duration
		leads            bool
	}{
		{slowRoundTrip, 1500 * time.Millisecond, true},
		{time.Millisecond, 1500 * time.Millisecond, false},
		{time.Minute, 3 * time.Second, false},
	} {
		for phase := range partitions.ElectionTicks { // of Raft's quorum check
			g := ledByPreferred(t, 1)
			g.roundTrip = c.roundTrip
			g.crash(3)
			g.tick(3*partitions.ElectionTicks + phase)
			if g.stall(1, c.stall); (g.leader() == 1) != c.leads {
				t.Fatalf("%+v, phase %d: %s", c, phase, g.describe())
			}
		}
	}
}

// sleepingLeader returns a group that sleeps under replica 1, and the silence that it sees on every link.
func sleepingLeader(t *testing.T, phase int) (*group, *int) {
	g, silent := ledByPreferred(t, 1), new(int)
	g.plain = true
	g.configure = func(o *replica.Options) {
		o.MaySleep = func() bool { return true }
		o.Contact = func(id.Node) replica.Contact { return replica.Contact{Incarnation: 1, Silent: *silent} }
	}
	for _, r := range g.order {
		g.crash(r)
		g.start(r)
	}
	g.tick(220)
	for range phase { // writes keep it awake
		g.produce(1)
		g.tick(1)
	}
	if g.tick(3 * partitions.ElectionTicks); !g.members[1].replica.Status().Asleep {
		t.Fatalf("not asleep: %s", g.describe())
	}
	return g, silent
}

// A sleeping leader may get every tick, only some, or none until its links count as silent.
func TestSleepingLeaderOutlastsAStallOfASlowLink(t *testing.T) {
	for _, c := range []struct {
		roundTrip, stall time.Duration
		leads            bool
	}{
		{slowRoundTrip, 1500 * time.Millisecond, true},
		{time.Millisecond, 1500 * time.Millisecond, false},
		{time.Minute, 3500 * time.Millisecond, false},
	} {
		for _, tickedUntil := range []int{0, 8, partitions.ElectionTicks} {
			for phase := range partitions.ElectionTicks { // of Raft's quorum check
				g, silent := sleepingLeader(t, phase)
				g.roundTrip = c.roundTrip
				for range c.stall.Milliseconds() / partitions.TickMillis {
					if *silent++; *silent <= tickedUntil || *silent > partitions.ElectionTicks {
						g.stall(1, partitions.TickMillis*time.Millisecond)
					} else {
						g.now += partitions.TickMillis
					}
				}
				if (g.leader() == 1) != c.leads {
					t.Errorf("%+v, ticked until %d, phase %d: %s", c, tickedUntil, phase, g.describe())
				}
			}
		}
	}
}

// The candidate campaigns as early as on a fast link, but waits longer for the vote.
func TestCandidateOutlastsAStallOfASlowLink(t *testing.T) {
	g := ledByPreferred(t, 1)
	g.roundTrip, g.demoted[nodeOf(3)] = slowRoundTrip, partitions.DemotedSlow
	term := g.members[2].replica.RaftStatus().Term
	g.crash(1)
	const longestTimeout = 2 * partitions.ElectionTicks * partitions.TickMillis * time.Millisecond
	g.stall(3, longestTimeout)
	g.stall(2, longestTimeout)
	var granted sent
	for len(g.network) > 0 { // the pre-vote
		if g.network[0].to == 2 {
			granted = g.network[0]
		}
		g.deliver(0)
	}
	g.persist(2)
	for range 5 { // the responses to repeated pre-votes arrive late
		g.stall(2, longestTimeout/5)
		g.network = append(g.network, granted)
		g.deliver(len(g.network) - 1)
	}
	if g.settle(); g.leader() != 2 || g.members[2].replica.RaftStatus().Term != term+1 {
		t.Errorf("replica 2 does not lead in term %d: %s", term+1, g.describe())
	}
}

// The follower of a stalled leader campaigns, and the other direction of the link still works.
func TestPreVotesDoNotEndAStall(t *testing.T) {
	g := ledByPreferred(t, 1)
	g.roundTrip = slowRoundTrip
	g.crash(3)
	g.tick(3 * partitions.ElectionTicks)
	g.cut = func(from, _ id.Replica) bool { return from == 1 }
	for range 5 {
		g.stall(2, 1500*time.Millisecond)
		g.settle()
		g.stall(1, 300*time.Millisecond)
	}
	if g.leader() != 1 {
		t.Errorf("the leader stepped down: %s", g.describe())
	}
}

// With one replica down, the successor needs the vote of the old leader, which is offered writes meanwhile.
func TestTransferOverASlowLink(t *testing.T) {
	for _, lost := range []bool{false, true} {
		g := ledByPreferred(t, 1)
		g.roundTrip = slowRoundTrip
		g.crash(3)
		g.produce(1)
		if _, err := g.members[1].replica.TransferTo(2); err != nil {
			t.Fatal(err)
		}
		g.stall(1, slowRoundTrip) // until the successor has caught up
		var delayed []sent
		g.cut = func(from, to id.Replica) bool {
			m, _ := replica.ParseMessage(g.currentMessage)
			if m.Kind() == replica.KindTransferNow && !lost {
				delayed = append(delayed, sent{from, to, g.currentMessage})
			}
			return m.Kind() == replica.KindTransferNow
		}
		g.settle()
		g.stall(1, 3*slowRoundTrip)
		g.produce(1)
		g.cut, g.network = func(id.Replica, id.Replica) bool { return false }, append(delayed, g.network...)
		if g.settle(); !lost && g.leader() != 2 {
			t.Errorf("the successor was not elected: %s", g.describe())
		}
		g.tick(partitions.ElectionTicks)
		leader := g.lead()
		before := g.members[leader].replica.Status().HighWatermark
		g.produce(leader)
		if g.settle(); g.members[leader].replica.Status().HighWatermark <= before {
			t.Errorf("lost=%v: writes did not resume: %s", lost, g.describe())
		}
	}
}
