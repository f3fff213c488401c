package partitions_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// While its vote waits for a slow disk, a candidate starts no further campaign.
func TestCampaignsWaitForTheirVote(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.crash(1)
	g.members[1].log.checkpoint.Assignment = 1 // it has had peers
	g.start(1)
	r := g.members[1].replica
	begun := r.Status().Term
	for range 20 * partitions.ElectionTicks {
		g.now += partitions.TickMillis
		r.Tick(moment(g.now).Elapsed)
		g.collect(1) // nothing is synced
	}
	if s := r.Status(); s.Role != partitions.RoleCandidate || s.Term != begun {
		t.Fatalf("role %v in term %d, began in %d", s.Role, s.Term, begun)
	}
	g.settle()
	if s := r.Status(); s.Role != partitions.RoleLeader || s.Term != begun {
		t.Errorf("role %v in term %d once the vote is durable", s.Role, s.Term)
	}
}

// A replica that never had peers leads without a write, and stores the election with its first
// write.
func TestElectionsOfALoneReplicaTravelWithItsFirstWrite(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.plain = true
	g.crash(1)
	g.start(1)
	led := func(term id.Term) {
		t.Helper()
		if s := g.members[1].replica.Status(); s.Role != partitions.RoleLeader || s.Term != term || len(g.members[1].unsaved) > 0 {
			t.Fatalf("role %v in term %d with %d writes, want a leader in term %d that has written nothing", s.Role, s.Term, len(g.members[1].unsaved), term)
		}
	}
	led(2)
	g.members[1].replica.SaveCheckpoint()
	g.collect(1)
	if g.members[1].saving != nil {
		t.Error("a checkpoint is made of an election alone")
	}
	g.crash(1)
	g.start(1)
	led(2) // the same term again: nothing that was reported in it is lost

	g.assign(1, 1, 2) // another replica will learn this term, so it must be durable first
	g.members[1].replica.Tick(moment(g.now).Elapsed)
	g.collect(1)
	if w := g.members[1].unsaved; len(g.network) > 0 || len(w) != 1 || len(w[0].Entries) != 2 || w[0].Entries[0].Type != partitions.EntryEmpty || w[0].HardState.Vote != 1 {
		t.Fatalf("the first change is written as %+v, with %d messages before it is durable", w, len(g.network))
	}
	g.persist(1)
	g.crash(1)
	g.start(1)
	if s := g.members[1].replica.Status(); s.Term != 3 {
		t.Errorf("term %d after a crash, 2 was on the disk", s.Term)
	}
}
