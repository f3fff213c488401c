package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// setFullDisks sets which replicas have full disks, and informs all replicas.
func (g *group) setFullDisks(full ...id.Replica) {
	g.full = map[id.Node]bool{}
	for _, r := range full {
		g.full[nodeOf(r)] = true
	}
	for _, r := range g.order {
		m := g.members[r]
		if g.full[nodeOf(r)] {
			m.replica.SetDiskFull(partitions.ErrDiskFull)
		} else {
			m.replica.SetDiskFull(nil)
		}
		g.collect(r)
	}
}

// elected returns how many terms have had a leader.
func (g *group) elected() int { return len(g.leaders) }

func TestBatchesNeedSpaceOnAQuorum(t *testing.T) {
	g := newGroup(t, 11, 3)
	g.assign(1, 1, 2, 3)
	g.settle()
	g.tick(220)
	for _, full := range [][]id.Replica{{2}, {2, 3}, {3}} {
		before := len(g.acknowledged)
		g.setFullDisks(full...)
		g.produce(1)
		g.tick(5)
		if stored := len(g.acknowledged) > before; stored != (len(full) == 1) {
			t.Errorf("the disks of %v are full, and the batch was stored: %t", full, stored)
		}
	}
}

// Another replica with free space leads until the preferred leader has had free space for a while.
func TestLeadershipLeavesAFullDisk(t *testing.T) {
	g := newGroup(t, 11, 3)
	g.assign(1, 1, 2, 3)
	g.settle()
	g.tick(220)
	if l := g.leader(); l != 1 {
		t.Fatalf("replica %d leads, and 1 is preferred", l)
	}
	before := g.elected()
	g.setFullDisks(1)
	g.tick(5)
	l := g.leader()
	if l != 2 {
		t.Fatalf("the disk of the leader's broker is full, and replica %d leads: %s", l, g.describe())
	}
	g.produce(l)
	g.tick(1000)
	if g.leader() != 2 || g.elected() != before+1 {
		t.Errorf("%d elections while the disk is full: %s", g.elected()-before, g.describe())
	}
	g.setFullDisks(1, 2)
	g.tick(1000)
	if g.leader() != 3 || g.elected() != before+2 {
		t.Errorf("two disks are full; %d elections: %s", g.elected()-before, g.describe())
	}
	g.setFullDisks(1, 2, 3)
	g.tick(1000)
	if g.leader() != 3 || g.elected() != before+2 {
		t.Errorf("no broker has room; %d elections: %s", g.elected()-before, g.describe())
	}
	g.setFullDisks()
	g.tick(220)
	if g.leader() != 1 || g.elected() != before+3 {
		t.Errorf("all have room again; %d elections: %s", g.elected()-before, g.describe())
	}
	g.compare()
}

// A replica with a full disk may win an election, and a stopping leader transfers even to such a
// replica.
func TestElectedOnAFullDisk(t *testing.T) {
	g := newGroup(t, 12, 3)
	g.assign(1, 1, 2, 3)
	g.settle()
	g.tick(220)
	g.setFullDisks(2, 3)
	g.members[1].replica.Transfer()
	g.collect(1)
	g.tick(3)
	if l := g.leader(); l == 1 || l == 0 {
		t.Fatalf("replica 1 was to hand over: %s", g.describe())
	}
	g.tick(30)
	if l := g.leader(); l != 1 {
		t.Errorf("replica %d leads, and only 1 has room: %s", l, g.describe())
	}
	g.compare()
}
