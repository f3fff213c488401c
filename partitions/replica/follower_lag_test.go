package replica_test

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// busyGroup is a group whose leader takes a steady load, and whose messages take time.
type busyGroup struct {
	*group
	load    int                // batches per tick
	delay   map[id.Replica]int // ticks that a message to a replica takes
	transit map[id.Timestamp][]sent
}

// newBusyGroup returns voters 1 to 3, led by 1.
func newBusyGroup(t *testing.T, roundTrip time.Duration, delay map[id.Replica]int) *busyGroup {
	g := &busyGroup{group: newGroup(t, 41, 0), load: 40, delay: delay, transit: map[id.Timestamp][]sent{}}
	g.limits, g.plain, g.roundTrip = replica.Limits{TailBytes: 500}, true, roundTrip
	for r := id.Replica(1); r <= 3; r++ {
		g.add(r, founder(r, placed(1, 2, 3)))
	}
	g.assign(1, 1, 2, 3)
	if leader := g.lead(); leader != 1 {
		t.Fatalf("replica %d leads", leader)
	}
	g.observe = func(from id.Replica, o *replica.Outbox) {
		o.Produced = nil
		o.Messages = slices.DeleteFunc(o.Messages, func(m replica.Message) bool {
			at := g.now + id.Timestamp(g.delay[m.To]*partitions.TickMillis)
			if at > g.now {
				g.transit[at] = append(g.transit[at], sent{from, m.To, m.AppendTo(nil)})
			}
			return at > g.now
		})
	}
	g.run(12)
	return g
}

func (g *busyGroup) run(ticks int) {
	for range ticks {
		for i, leader := 0, g.leader(); i < g.load && leader != 0; i++ {
			g.produce(leader)
		}
		g.tick(1)
		g.network = append(g.network, g.transit[g.now]...)
		g.settle()
	}
}

func TestBusyPartitionMovesOverSlowLinks(t *testing.T) {
	g := newBusyGroup(t, 100*time.Millisecond, map[id.Replica]int{2: 2, 3: 2, 4: 3})
	g.add(4, empty(4))
	g.assign(2, 4, 2, 3)
	g.run(60)
	if _, reached := g.members[g.leader()].replica.Reached(); !reached {
		t.Errorf("the move has not finished: %s", g.describe())
	}
}

func TestLagIsMeasuredInTime(t *testing.T) {
	for name, c := range map[string]struct {
		roundTrip, writeTime time.Duration
		caughtUp             bool
	}{
		"far":         {roundTrip: 250 * time.Millisecond, caughtUp: true},
		"slow disk":   {writeTime: 250 * time.Millisecond, caughtUp: true},
		"unexplained": {roundTrip: time.Millisecond, writeTime: time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			g := newBusyGroup(t, c.roundTrip, map[id.Replica]int{2: 5})
			g.writeTime = c.writeTime
			leader := g.members[1].replica
			if state := leader.Followers()[0].State; (state != partitions.StateBehind) != c.caughtUp {
				t.Errorf("the follower's state is %q", state)
			}
			if _, err := leader.TransferTo(2); (err == nil) != c.caughtUp {
				t.Errorf("transfer: %v", err)
			}
		})
	}
}

// Replica 2 is next in the assignment and has caught up, but writes would wait longer for it.
func TestStoppingLeaderPicksANearFollower(t *testing.T) {
	g := newBusyGroup(t, 250*time.Millisecond, map[id.Replica]int{2: 5})
	g.members[1].replica.Transfer()
	g.collect(1)
	g.settle()
	if g.leader() != 3 {
		t.Errorf("no immediate transfer: %s", g.describe())
	}
}

// The uncommitted entries take longer than Raft allows for a transfer.
func TestTransferOutlastsABacklog(t *testing.T) {
	g := newBusyGroup(t, 0, nil)
	g.load = 2
	for delay := range 24 {
		g.delay = map[id.Replica]int{2: delay, 3: delay}
		g.run(2)
	}
	g.assign(2, 2, 1, 3)
	last := g.last(1)
	g.run(22)
	if got := g.last(1); got != last {
		t.Errorf("the leader gave up the transfer, and appended %d entries", got-last)
	}
}

// Replica 2 responds to heartbeats, but takes no more entries.
func TestTransferToAStalledReplicaEnds(t *testing.T) {
	g := newBusyGroup(t, 0, nil)
	g.load, g.cut = 1, func(_, to id.Replica) bool {
		return to == 2 && replica.Kind(g.currentMessage[1]) == replica.KindAppend
	}
	g.run(1)
	g.assign(2, 2, 1, 3)
	last := g.last(1)
	if g.run(partitions.ElectionTicks + 2); g.last(1) == last {
		t.Errorf("writes still wait: %s", g.describe())
	}
}

func TestOnlyOverdueEntriesAreCatchUp(t *testing.T) {
	for _, needed := range []bool{false, true} {
		g, leader, laggard, quota := newLaggard(t, 200)
		g.tick(partitions.ElectionTicks)
		marked := 0
		g.observe = func(_ id.Replica, o *replica.Outbox) {
			for _, m := range o.Messages {
				if m.CatchUp() {
					marked++
				}
			}
		}
		if needed {
			g.crash(6 - leader - laggard)
		} else {
			quota.left = 1 << 30
		}
		g.produce(leader)
		g.tick(partitions.ElectionTicks)
		if (marked == 0) != needed || g.last(laggard) != g.last(leader) {
			t.Errorf("needed for the quorum: %v; %d catch-up messages: %s", needed, marked, g.describe())
		}
		marked = 0
		g.produce(leader)
		g.tick(partitions.ElectionTicks)
		if marked > 0 {
			t.Errorf("%d catch-up messages while all are in sync", marked)
		}
	}
}
