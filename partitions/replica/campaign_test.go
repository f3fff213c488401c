package replica_test

import (
	"slices"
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

// The other voters alone are a majority. If they elected a candidate before its term was durable, it
// could crash, win that term again, and write different entries with the same index and term.
func TestAReplicaLeadsOnlyInADurableTerm(t *testing.T) {
	g := newGroup(t, 1, 3)
	g.lead()
	for _, r := range g.order { // no replica remembers a leader
		g.crash(r)
		g.start(r)
	}
	g.network = slices.DeleteFunc(g.network, func(s sent) bool { return s.from != 1 })
	slow := g.members[1]
	for range 4 * partitions.ElectionTicks {
		g.now += partitions.TickMillis
		slow.replica.Tick(moment(g.now).Elapsed)
		g.collect(1)
		for len(g.network) > 0 {
			g.deliver(0)
			g.persist(2)
			g.persist(3)
		}
	}
	before := slow.replica.Status()
	if before.Role != partitions.RoleCandidate || before.Term != slow.log.durable.Term+1 {
		t.Fatalf("role %v in term %d, with term %d on the disk", before.Role, before.Term, slow.log.durable.Term)
	}
	g.settle()
	if s := slow.replica.Status(); !s.Ready || s.Term != before.Term {
		t.Errorf("role %v in term %d once term %d is durable", s.Role, s.Term, before.Term)
	}
}

func TestDisksSlowerThanTheElectionTimeoutElectALeader(t *testing.T) {
	const syncTicks = 4 * partitions.ElectionTicks // an election takes three syncs, with the leader's first entry
	g := newGroup(t, 1, 3)
	leader := g.lead()
	g.tick(2) // the commit index is written
	g.crash(leader)
	waited := map[id.Replica]int{}
	for range 4 * syncTicks {
		g.now += partitions.TickMillis
		for _, r := range g.order {
			m := g.members[r]
			if m.replica == nil {
				continue
			}
			m.replica.Tick(moment(g.now).Elapsed)
			if g.collect(r); len(m.unsaved) > 0 {
				waited[r]++
			}
			if waited[r] == syncTicks {
				waited[r] = 0
				g.persist(r)
			}
			for len(g.network) > 0 {
				g.deliver(0)
			}
		}
	}
	if g.leader() == 0 {
		t.Errorf("no replica leads: %s", g.describe())
	}
}
