package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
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

// A leader that has missed a move matches the assignment that cancels it. If it reported that without
// a quorum, the catalog could delete replicas that its successor has made voters.
func TestDeposedLeaderDoesNotConfirmACancelledMove(t *testing.T) {
	g := newGroup(t, 1, 3)
	old := g.lead()
	g.settle()
	leader := g.members[old].replica
	g.cut = func(from, to id.Replica) bool { return from == old || to == old }
	leader.Assign(replica.Assignment{Version: 9, Replicas: placed(old, old%3+1, (old+1)%3+1), Moving: true})
	g.collect(old)
	g.settle()
	if _, reached := leader.Reached(); reached {
		t.Fatalf("a leader without a quorum has reached the assignment: %s", g.describe())
	}
	g.cut = func(_, _ id.Replica) bool { return false }
	g.tick(partitions.ElectionTicks)
	if version, reached := leader.Reached(); !reached || version != 9 {
		t.Fatalf("with a quorum, Reached returns %d, %v: %s", version, reached, g.describe())
	}
}
