package replica_test

import (
	"testing"

	"troupe/partitions/id"
)

// Two of three replicas, the preferred leader and the next in line, have lost their base
// checkpoint. Leadership must reach the third, which brings the new replica up to date.
func TestLeadershipComesToWhoHasTheBase(t *testing.T) {
	g, _ := newPlainGroup(t, 7)
	replaceBesideBaseless(t, g, 1, 2)
}

// An internal partition can give up its records, so it needs no replica with a base checkpoint.
func TestInternalPartitionGrowsWithoutAnyBase(t *testing.T) {
	replaceBesideBaseless(t, newGroup(t, 7, 3), 1, 2, 3)
}

// replaceBesideBaseless replaces replica 3 after some replicas have lost their base checkpoint.
func replaceBesideBaseless(t *testing.T, g *group, baseless ...id.Replica) {
	g.produce(g.lead())
	g.settle()
	g.assign(1, 1, 2, 3)
	g.tick(400)
	for _, r := range baseless {
		g.crash(r)
		g.members[r].log.baseless = true
		g.start(r)
	}
	g.tick(200)
	g.add(4, empty(4))
	g.assign(2, 1, 2, 4)
	for range 2000 {
		if l := g.leader(); l != 0 {
			if _, reached := g.members[l].replica.Reached(); reached {
				g.produce(l)
				g.settle()
				g.compare()
				return
			}
		}
		g.tick(1)
	}
	t.Fatalf("after 100 s: %s", g.describe())
}
