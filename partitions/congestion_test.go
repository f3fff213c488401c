package partitions_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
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
		g.tick(2 * partitions.CongestedSlowdown * partitions.ElectionTicks)
		if got := following(); got != 0 {
			t.Errorf("congested=%v: %d replicas never give up their leader", congested, got)
		}
	}
}
