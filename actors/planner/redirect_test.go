package planner

import (
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// movingTo returns five brokers, with a partition that is moving from brokers 1, 2 and 3.
func movingTo(t *testing.T, nodes ...id.Node) *modelCluster {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	w.assign(1, 2, 3)
	w.arrive()
	w.assign(nodes...)
	return w
}

// lose takes brokers down, and starts to decommission them.
func (w *modelCluster) lose(brokers ...id.Node) {
	w.t.Helper()
	for _, n := range brokers {
		w.takeDown(n)
		if r := w.apply(catalog.Drain{Node: n, On: true}); r.Err != nil {
			w.t.Fatal(r.Err)
		}
	}
	w.now += 15_000
}

func TestLostBrokersOfAMoveCanBeDecommissioned(t *testing.T) {
	for name, test := range map[string]struct{ to, then, lost []id.Node }{
		"source and target":       {to: []id.Node{1, 2, 4}, lost: []id.Node{3, 4}},
		"after a cancellation":    {to: []id.Node{1, 2, 4}, then: []id.Node{1, 2, 3}, lost: []id.Node{3, 4}},
		"the one that is to stay": {to: []id.Node{3}, lost: []id.Node{3}},
	} {
		t.Run(name, func(t *testing.T) {
			w := movingTo(t, test.to...)
			if test.then != nil {
				w.assign(test.then...)
			}
			w.lose(test.lost...)
			w.settle()
			for _, n := range test.lost {
				if r := w.apply(catalog.Dismiss{Node: n}); r.Err != nil {
					t.Error(r.Err)
				}
			}
		})
	}
}

// The move cannot be canceled, because its source is lost too.
func TestUnregisteredTargetIsReplaced(t *testing.T) {
	w := movingTo(t, 1, 2, 9)
	w.lose(3)
	for w.round() != "" {
		w.arrive()
	}
	if w.places() != "1 2 9" {
		t.Fatalf("before its target is missed, the partition is assigned to %s", w.places())
	}
	w.away[9] = w.now
	w.now += 15_000
	if w.round(); w.places() != "1 2 4" && w.places() != "1 2 5" {
		t.Errorf("the partition is assigned to %s", w.places())
	}
}

// The target may be a voter by now, and a replaced replica never returns.
func TestTargetThatMayBeNeededIsNotReplaced(t *testing.T) {
	for name, test := range map[string]struct{ to, down []id.Node }{
		"a kept replica is down": {to: []id.Node{1, 2, 4}, down: []id.Node{2}},
		"it is the only replica": {to: []id.Node{4}},
		"the move keeps too few": {to: []id.Node{1, 5, 4}},
	} {
		w := movingTo(t, test.to...)
		w.lose(3, 4)
		for _, n := range test.down {
			w.takeDown(n)
		}
		for _, step := range w.planner.redirect(w.input()) {
			t.Errorf("%s: %s", name, step.Why)
		}
	}
}
