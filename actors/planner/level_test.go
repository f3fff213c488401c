package planner

import (
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Brokers that are away block a level, depending on what the catalog records about them.
func TestWhoHoldsALevelBack(t *testing.T) {
	const next = catalog.MinLevel + 1
	w := newModelCluster(t, 1, 2, 3)
	say := func(n id.Node, l id.Level) {
		m := w.members[n]
		m.Level = l
		w.members[n] = m
	}
	for _, n := range []id.Node{1, 2, 3} {
		say(n, next)
	}
	w.settle()
	if l := w.input().AttainableLevel(); l != next {
		t.Errorf("all know %d, attainable is %d", next, l)
	}
	say(3, catalog.MinLevel)
	w.settle()
	if behind := w.input().blockers(next); len(behind) != 1 || !strings.Contains(behind[0], "runs an older version that only supports feature levels up to 30") {
		t.Errorf("held back by %q", behind)
	}
	w.takeDown(3)
	if behind := w.input().blockers(next); len(behind) != 1 || !strings.Contains(behind[0], "is down") {
		t.Errorf("held back by %q", behind)
	}
	w.bringUp(3)
	say(3, next)
	w.apply(catalog.Drain{Node: 3, On: true})
	w.settle()
	if r := w.apply(catalog.Dismiss{Node: 3}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.bringUp(4) // not enlisted yet, and says nothing
	say(4, 0)
	if behind := w.input().blockers(next); len(behind) != 1 || !strings.Contains(behind[0], "0000000000000004") {
		t.Errorf("held back by %q", behind)
	}
	say(4, next)
	w.apply(catalog.Raise{Level: next})
	say(2, next+1)
	w.settle()
	w.takeDown(2)
	if behind := w.input().blockers(next + 1); len(behind) != 2 || strings.Contains(strings.Join(behind, ""), "0000000000000002") {
		t.Errorf("the catalog remembers what broker 2 knows; held back by %q", behind)
	}
	w.bringUp(5) // an older program
	say(5, 0)
	w.settle()
	if w.fold.State().Nodes[5] != nil {
		t.Error("a broker is enlisted that cannot follow the catalog")
	}
}

// The catalog still has the level of the version that the broker ran before.
func TestOlderBrokerWithoutALinkHoldsTheLevelBack(t *testing.T) {
	const next = catalog.MinLevel + 1
	w := newModelCluster(t, 1, 2, 3)
	for n, m := range w.members {
		m.Level = next
		w.members[n] = m
	}
	w.settle()
	older := w.members[3]
	older.Level = catalog.MinLevel
	w.members[3] = older
	in := w.input()
	in.Linked = func(n id.Node) bool { return n != 3 }
	if behind := in.blockers(next); len(behind) != 1 || !strings.Contains(behind[0], "runs an older version") {
		t.Errorf("held back by %q", behind)
	}
}
