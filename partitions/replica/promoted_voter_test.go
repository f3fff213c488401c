package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A partition moves from replica 1 to replica 2. Both lose power during the joint change, when only
// replica 2 has the last entry, and only replica 1 has stored that the change is committed.
func TestLearnerFindsOutThatItVotes(t *testing.T) {
	for seed := range uint64(10) {
		g := newGroup(t, 400+seed, 1)
		g.beforeIntegrity = seed < 6
		g.lead()
		g.produce(1)
		g.settle()
		g.add(2, empty(2))
		g.assign(1, 2)
		leader := g.members[1]
		g.until(0, func() bool { return leader.replica.Status().Joint })
		g.produce(1) // this write stores the commit index
		for len(leader.unsaved) > 0 {
			g.persist(1)
		}
		g.produce(1)
		last := g.last(1)
		g.until(1, func() bool { return g.last(2) == last && len(g.members[2].unsaved) == 0 })
		g.crash(1)
		g.crash(2)
		g.members[2].log.forgetCommit()
		g.network = nil
		leader.log.state.Term += id.Term(seed % 2) // as after a campaign that replica 2 missed
		leader.log.durable.Term = leader.log.state.Term
		for _, r := range []id.Replica{1, 2} {
			g.start(r)
		}
		if !leader.replica.Status().Joint || g.members[2].replica.Status().Role != partitions.RoleLearner || g.last(1) >= last {
			t.Fatalf("seed %d: the restart does not lead to that state: %s", seed, g.describe())
		}
		g.until(0, func() bool { return g.members[2].replica.Status().Joint })
		if got := g.members[2].replica.Status().Term; got != leader.log.state.Term {
			t.Errorf("seed %d: replica 2 has committed the change in term %d: %s", seed, got, g.describe())
		}
		g.produce(g.lead())
		g.settle()
		g.compare()
	}
}
