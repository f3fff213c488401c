package partitions_test

import "testing"

func TestReadmittedReplicasSkipForgottenTerms(t *testing.T) {
	g := newRolledBack(t, false)
	g.copy(1, 2)
	for range 4 {
		g.restart(1, 2, 3)
		g.write(1)
	}
	g.crash(3)
	g.readmitted = true
	g.restore(1, 2)
	g.write(1)
	if term, forgotten := g.members[1].log.state.Term, g.members[3].log.state.Term; term <= forgotten {
		t.Errorf("the restored majority is in term %d, but the abandoned history reached term %d", term, forgotten)
	}
}

func TestReadmittedReplicaKeepsARunningLeader(t *testing.T) {
	g := newRolledBack(t, false)
	leader := g.lead()
	follower, before := leader%3+1, g.members[leader].log.state.Term
	g.readmitted = true
	g.restart(follower)
	g.write(1)
	g.crash(leader)
	g.write(1)
	if term := g.members[follower].log.state.Term; term > before+10 {
		t.Errorf("the term rose from %d to %d, although the replica had caught up with its leader", before, term)
	}
}
