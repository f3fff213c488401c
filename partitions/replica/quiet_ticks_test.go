package replica_test

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// After any faults, a replica sends nothing in the ticks that it reports as quiet.
func TestQuietTicksSendNothing(t *testing.T) {
	quiet := map[partitions.Role]int{}
	for seed := range uint64(10) {
		g, _ := newPlainGroup(t, seed)
		for _, r := range []id.Replica{4, 5} {
			g.add(r, empty(r))
		}
		g.workload = func() {
			r := g.order[g.random.IntN(len(g.order))]
			replica := g.members[r].replica
			if replica == nil || g.random.IntN(4) > 0 {
				return
			}
			sent, now := len(g.network), moment(g.now).Elapsed
			for range replica.QuietTicks(now) {
				quiet[replica.RaftStatus().Role]++
				replica.Tick(now)
				g.collect(r)
			}
			if len(g.network) != sent {
				t.Fatalf("seed %d: replica %d sent a message in a quiet tick: %s", seed, r, g.describe())
			}
		}
		g.injectFaults(1000)
	}
	if quiet[partitions.RoleLeader] == 0 || quiet[partitions.RoleFollower] == 0 {
		t.Errorf("quiet ticks by role: %v", quiet)
	}
}

func TestQuietTicksEndBeforeAFetchExpires(t *testing.T) {
	g, leader := newPlainGroup(t, 1)
	replica := g.members[leader].replica
	for i := 0; replica.QuietTicks(moment(g.now).Elapsed) != partitions.HeartbeatTicks-1; i++ {
		g.tick(1)
		if i == partitions.HeartbeatTicks {
			t.Fatal("the leader needs every tick")
		}
	}
	now := moment(g.now).Elapsed
	replica.Reads().Fetch(partitions.Fetch{Request: 1, MaxBytes: 1, Until: now + 3*partitions.TickMillis*time.Millisecond/2}, now)
	if got := replica.QuietTicks(now); got != 1 {
		t.Errorf("%d quiet ticks before a deadline in one and a half", got)
	}
}
