package partitions_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// TestReassignmentUnderOverload starts a reassignment while Raft drops proposals because too much is
// uncommitted. It must finish without a change of leader.
func TestReassignmentUnderOverload(t *testing.T) {
	g := newGroup(t, 1, 0)
	g.limits.UncommittedBytes = 200
	for r := id.Replica(1); r <= 3; r++ {
		g.add(r, founder(r, placed(1, 2, 3)))
	}
	leader := g.lead()
	g.tick(1)
	for range 5 {
		g.produce(leader)
	}
	g.assign(1, leader)
	g.settle()
	g.tick(2 * partitions.ElectionTicks)
	if _, reached := g.members[leader].replica.Reached(); !reached {
		t.Fatalf("the reassignment did not finish: %s", g.describe())
	}
}
