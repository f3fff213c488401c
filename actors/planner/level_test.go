package planner

import (
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Brokers that are away block a level, depending on what the catalog records about them.
func TestWhoHoldsALevelBack(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	say := func(n id.Node, l id.Level) {
		m := w.members[n]
		m.Level = l
		w.members[n] = m
	}
	for _, n := range []id.Node{1, 2, 3} {
		say(n, 2)
	}
	w.settle()
	if l := w.input().AttainableLevel(); l != 2 {
		t.Errorf("all know 2, attainable is %d", l)
	}
	say(3, 0)
	if behind := w.input().blockers(2); len(behind) != 1 || !strings.Contains(behind[0], "runs an older version that only supports feature levels up to 1") {
		t.Errorf("held back by %q", behind)
	}
	w.takeDown(3)
	if behind := w.input().blockers(2); len(behind) != 1 || !strings.Contains(behind[0], "is down") {
		t.Errorf("held back by %q", behind)
	}
	w.bringUp(3)
	w.apply(catalog.Drain{Node: 3, On: true})
	w.settle()
	if r := w.apply(catalog.Dismiss{Node: 3}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.bringUp(4) // not enlisted yet, and says nothing
	say(4, 0)
	if behind := w.input().blockers(2); len(behind) != 1 || !strings.Contains(behind[0], "0000000000000004") {
		t.Errorf("held back by %q", behind)
	}
	say(4, 2)
	w.apply(catalog.Raise{Level: 2})
	say(2, 3)
	w.settle()
	w.takeDown(2)
	if behind := w.input().blockers(3); len(behind) != 2 || strings.Contains(strings.Join(behind, ""), "0000000000000002") {
		t.Errorf("the catalog remembers what broker 2 knows; held back by %q", behind)
	}
	w.bringUp(5) // an older program
	say(5, 0)
	w.settle()
	if w.fold.State().Nodes[5] != nil {
		t.Error("a broker is enlisted that cannot follow the catalog")
	}
}
