package catchup

import (
	"maps"
	"testing"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Nodes 1, 2 and 3 are brokers 0, 1 and 2. Partitions 0 and 2 move from node 1 to node 3, partition
// 1 moves from node 2 to node 3, and partition 3 stays.
func throttledCatalog(t *testing.T, sending, receiving string) *catalog.State {
	machine := catalog.NewStateMachine()
	commands := []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1}, catalog.Enlist{Node: 2}, catalog.Enlist{Node: 3}, catalog.Raise{Level: catalog.MinLevel},
		catalog.CreateTopic{Name: "t", Partitions: 4, Placements: [][]id.Node{{1}, {2}, {1}, {1}}, Settings: map[string]string{
			leaderThrottledReplicas: sending, followerThrottledReplicas: receiving,
		}},
		catalog.AlterSettings{Scope: catalog.ScopeBroker, Name: "0", Set: map[string]string{catalog.LeaderThrottledRate: "1000"}},
		catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.FollowerThrottledRate: "600"}},
	}
	for n := range int32(3) {
		p := id.Partition{Topic: catalog.FirstUserTopic, Number: n}
		commands = append(commands, catalog.Assign{Partition: p, Nodes: []id.Node{3}, If: catalog.AnyVersion})
	}
	for i, c := range commands {
		if err := machine.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result).Err; err != nil {
			t.Fatal(err)
		}
	}
	return machine.State()
}

func TestMoveThrottleRates(t *testing.T) {
	leaders := func(p id.Partition) (id.Node, id.Term) { return []id.Node{1, 2, 1, 1}[p.Number], 2 }
	for _, c := range []struct {
		sending, receiving string
		want               map[int32]float64 // the lowest rate of each limited partition of node 1
	}{
		{"", "", map[int32]float64{}},
		{"0:0,2:1,3:0", "", map[int32]float64{0: 1000}},
		{"*", "2:2", map[int32]float64{0: 1000, 2: 600}},
		{"", "*", map[int32]float64{0: 300, 2: 300}}, // node 2 gets the other half
	} {
		var throttle moveThrottle
		throttle.derive(throttledCatalog(t, c.sending, c.receiving), 1, leaders, 0)
		got := map[int32]float64{}
		for p, buckets := range throttle.limits {
			if p.Number != 1 {
				got[p.Number] = min(buckets[0].rate, buckets[len(buckets)-1].rate)
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("leader %q, follower %q: %v, want %v", c.sending, c.receiving, got, c.want)
		}
	}
}

// Entries are larger than what a second allows, and the limits are derived again on every tick.
func TestMoveThrottleKeepsItsRate(t *testing.T) {
	state, p := throttledCatalog(t, "*", ""), id.Partition{Topic: catalog.FirstUserTopic}
	var throttle moveThrottle
	const entry = 2500
	sent := 0
	for now := time.Hour; now < time.Hour+100*time.Second; now += env.TickTime {
		throttle.derive(state, 1, nil, now)
		if b := throttle.limits[p][0]; b.tokens >= 1 {
			b.tokens -= entry
			sent += entry
		}
	}
	if sent < 100_000-entry || sent > 100_000+entry {
		t.Errorf("%d bytes in 100 s at 1000 bytes per second", sent)
	}
}

func TestCopiesOfDeletedTopicsYield(t *testing.T) {
	var p copyPrecedence
	now, reads := time.Duration(0), 0
	for ; now < 4*trickleEvery; now += env.TickTime {
		if !p.admits(false, true, now) || p.admits(true, false, now) {
			t.Fatal("a live topic waits, or a deleted one ignores its throttle")
		}
		if p.admits(true, true, now) {
			reads++
		}
	}
	if reads != 4 {
		t.Errorf("%d reads beside a live copy, want 4", reads)
	}
	for range 2 {
		if !p.admits(true, true, now+yieldTime) {
			t.Error("a deleted topic waits for nothing")
		}
	}
}
