package replica_test

import (
	"testing"

	"troupe/partitions/batch"
)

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

// skipTerms elects a leader among readmitted replicas, which announce a skip with one record.
func (g *rolledBack) skipTerms(t *testing.T) {
	b := batch.NewBuilder(batch.None)
	b.Append(g.now, nil, []byte("skipped"), nil)
	announcement, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	g.afterTermSkip, g.readmitted = func() []byte { return announcement }, true
	g.restart(1, 2, 3)
	g.lead()
	g.readmitted = false
}

func TestTermSkipIsAnnouncedOnceBeforeOtherBatches(t *testing.T) {
	g := newRolledBack(t, false)
	g.skipTerms(t)
	for range 2 { // neither of these leaders was readmitted
		g.restart(1, 2, 3)
		g.write(2)
	}
	if end := g.members[g.lead()].replica.Status().HighWatermark; end != 7 || g.acknowledged[2] != "" {
		t.Errorf("the log ends at offset %d and clients wrote %v, want only offset 2 added", end, g.acknowledged)
	}
}

func TestTermSkipIsAnnouncedAfterAChangeOfConfiguration(t *testing.T) {
	g := newRolledBack(t, false)
	g.skipTerms(t)
	leader := g.lead()
	g.assign(2, leader, leader%3+1)
	g.tick(30)
	if peers := g.members[g.lead()].replica.Status().Peers; len(peers) != 1 {
		t.Fatalf("the leader has the peers %v, want one", peers)
	}
	g.write(1)
	if end := g.members[g.lead()].replica.Status().HighWatermark; end != 4 || g.acknowledged[2] != "" {
		t.Errorf("the log ends at offset %d and clients wrote %v, want only offset 2 added", end, g.acknowledged)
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
