package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/replica"
)

func TestSoleReplicaHoldsProposalsWhileItWrites(t *testing.T) {
	for name, release := range map[string]func(*member){
		"persisted": func(m *member) { m.replica.Persisted(m.unsaved[0].Sequence) },
		"stopping":  func(m *member) { m.replica.SaveCheckpoint() },
	} { // any order: the cases are independent
		g := newGroup(t, 1, 1)
		g.plain, g.serial = true, true
		g.crash(1)
		g.start(1)
		g.tick(2 * partitions.ElectionTicks)
		m := g.members[1]
		for range 3 {
			g.produceTogether(1, 1, 10)
		}
		if len(m.unsaved) != 1 {
			t.Fatalf("%s: %d writes, want only the first", name, len(m.unsaved))
		}
		release(m)
		if w := m.replica.Outbox().Writes; len(w) != 1 || len(w[0].Entries) != 2 {
			t.Errorf("%s: got %v, want one write of two entries", name, w)
		}
	}
}

func TestAppendsOfATurnAreOneWrite(t *testing.T) {
	g, leader := newPlainGroup(t, 1)
	follower := leader%3 + 1
	g.produceTogether(leader, 1, 10)
	g.produceTogether(leader, 1, 10)
	r := g.members[follower].replica
	for _, s := range g.network {
		if s.from == leader && s.to == follower {
			m, err := replica.ParseMessage(s.bytes)
			if err != nil {
				t.Fatal(err)
			}
			r.Step(nodeOf(leader), m)
		}
	}
	if w := r.Outbox().Writes; len(w) != 1 || len(w[0].Entries) != 2 {
		t.Errorf("got %v, want one write of two entries", w)
	}
}
