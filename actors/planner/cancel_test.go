package planner

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// at returns the assignment of the first user topic's first partition.
func (w *modelCluster) at() catalog.Assignment {
	a, _ := w.fold.State().Assignment(id.Partition{Topic: catalog.FirstUserTopic})
	return a
}

// assign moves that partition by hand.
func (w *modelCluster) assign(nodes ...id.Node) {
	w.t.Helper()
	r := w.apply(catalog.Assign{Partition: id.Partition{Topic: catalog.FirstUserTopic}, Nodes: nodes, If: catalog.AnyVersion})
	if r.Err != nil {
		w.t.Fatal(r.Err)
	}
}

// round plans once, applies the result, and returns a description of it.
func (w *modelCluster) round() string {
	w.t.Helper()
	s := ""
	for _, i := range w.planner.Next(w.input()) {
		s += i.Why + "\n"
		if r := w.apply(i.Command); r.Err != nil {
			w.t.Errorf("%s: %v", i.Why, r.Err)
		}
	}
	return s
}

// places lists the partition's assigned brokers, in order.
func (w *modelCluster) places() string {
	s := ""
	for _, n := range slices.Sorted(slices.Values(nodesOf(w.at().Replicas))) {
		s += fmt.Sprintf(" %d", uint64(n))
	}
	return s[1:]
}

// A broker that gossip still has alive is given nothing once its link has ended.
func TestNothingMovesToABrokerWithoutALink(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.create("t", 8, nil)
	w.settle()
	if r := w.apply(catalog.Drain{Node: 3, On: true}); r.Err != nil {
		t.Fatal(r.Err)
	}
	before, _ := w.holds()
	w.cutLink(4)
	for range 20 {
		w.round()
		w.arrive()
	}
	if after, _ := w.holds(); after[4] > before[4] {
		t.Errorf("broker 4 is unheard of, and goes from %d to %d replicas", before[4], after[4])
	}
	w.bringUp(4)
	w.settle()
	if replicas, _ := w.holds(); replicas[3] != 0 {
		t.Errorf("with 4 back, broker 3 still has %d replicas", replicas[3])
	}
}

// A move is cancelled once its dead target has been away for a while, and nothing else changes.
func TestMoveToADeadBrokerIsTakenBack(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	w.assign(1, 2, 3)
	w.arrive()
	w.assign(1, 2, 4)
	w.takeDown(4)
	w.now += 14_999
	if plan := w.round(); plan != "" {
		t.Errorf("before its time: %s", plan)
	}
	w.now++
	w.round()
	if w.places() != "1 2 3" {
		t.Fatalf("it is to live on %s", w.places())
	}
	w.arrive()
	if plan := w.round(); plan != "" {
		t.Errorf("and then: %s", plan)
	}
	w.bringUp(4)
	w.settle()
}

// A drain does not wait for a move to the drained broker. That move is cancelled, and leaves
// nothing there.
func TestMoveToADrainedBrokerIsTakenBack(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	w.assign(1, 2, 3)
	w.arrive()
	w.assign(1, 2, 4)
	if r := w.apply(catalog.Drain{Node: 4, On: true}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.round() // its replica on 4 never catches up, so the drain ends only if the move is cancelled
	if w.places() != "1 2 3" {
		t.Fatalf("it is to live on %s", w.places())
	}
	w.settle()
	if r := w.apply(catalog.Dismiss{Node: 4}); r.Err != nil {
		t.Errorf("broker 4 is not empty: %v", r.Err)
	}
}

// A move is cancelled once its target's disk has been full for long enough in total, and does not
// restart at once.
func TestMoveToAFullDiskIsTakenBack(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 1, nil)
	w.settle()
	w.assign(1, 2, 3)
	w.settle()
	w.assign(1, 2, 4)
	for _, disk := range []DiskFull{{FullFor: 14 * time.Second}, {FullFor: time.Minute, RoomFor: time.Second}} {
		w.disks[4] = disk
		if plan := w.round(); plan != "" {
			t.Errorf("with a disk that is as %+v: %s", disk, plan)
		}
	}
	w.disks[4] = DiskFull{FullFor: 15 * time.Second}
	w.round()
	if w.places() != "1 2 3" {
		t.Fatalf("it is to live on %s", w.places())
	}
	w.disks[4] = DiskFull{FullFor: 15 * time.Second, RoomFor: time.Minute}
	w.settle()
	if replicas, _ := w.holds(); replicas[4] != 0 {
		t.Errorf("with room for a minute, it lives on %s", w.places())
	}
}

// An increase of the replication factor, which adds at least two replicas, is cancelled likewise.
func TestGrowthOntoADeadBrokerIsTakenBack(t *testing.T) {
	for dead, want := range map[id.Node]string{2: "1", 3: "1"} {
		w := newModelCluster(t, 1)
		w.settle()
		w.create("t", 1, nil)
		w.bringUp(2, 3)
		w.round()
		w.round()
		if w.places() != "1 2 3" {
			t.Fatalf("it grows onto %s", w.places())
		}
		w.takeDown(dead)
		w.now += 15_000
		w.round()
		if d := cmp.Diff(want, w.places()); d != "" {
			t.Errorf("%v has died: %s", dead, d)
		}
	}
}

// An increase that also moves the partition is cancelled too, whichever of its targets dies.
func TestGrowthElsewhereIsTakenBack(t *testing.T) {
	for dead := id.Node(2); dead <= 4; dead++ {
		w := newModelCluster(t, 1)
		w.settle()
		w.create("t", 1, nil)
		w.bringUp(2, 3, 4)
		w.assign(2, 3, 4)
		w.takeDown(dead)
		w.now += 15_000
		for _, i := range w.planner.cancel(w.input()) {
			if r := w.apply(i.Command); r.Err != nil {
				t.Errorf("%s: %v", i.Why, r.Err)
			}
		}
		if w.places() != "1" {
			t.Errorf("with %v away it is to live on %s", dead, w.places())
		}
	}
}

// The move stays if an old replica is away too, may have lost its log, or cannot be identified.
func TestMoveStaysWhereTheOldReplicasAreNotWhole(t *testing.T) {
	for name, harm := range map[string]func(w *modelCluster){
		"another is away":            func(w *modelCluster) { w.takeDown(2) },
		"another is dying":           func(w *modelCluster) { w.cutLink(3) },
		"another has lost its log":   func(w *modelCluster) { w.lost[w.at().Replicas[0].Replica] = true },
		"one that votes is away":     func(w *modelCluster) { w.bringUp(4); w.takeDown(2) },
		"the move was already taken": func(w *modelCluster) { w.assign(1, 2, 3); w.bringUp(4); w.takeDown(3) },
	} {
		w := newModelCluster(t, 1, 2, 3, 4, 5)
		w.settle()
		w.create("t", 1, nil)
		w.settle()
		w.assign(1, 2, 3)
		w.arrive()
		w.assign(1, 2, 4)
		w.takeDown(4)
		harm(w)
		w.now += 30_000
		before := w.places()
		for _, i := range w.planner.cancel(w.input()) {
			t.Errorf("%s: %s is planned: %s", name, before, i.Why)
		}
	}
}

// If one of the previous brokers and the target are both lost, only cancelling the move lets the
// planner replace the lost replica.
func TestMoveIsCancelledBesideALostBroker(t *testing.T) {
	for name, test := range map[string]struct {
		lost []id.Node
		want string
	}{
		"a replica that stays":         {[]id.Node{2}, "1 2 3"},
		"one that may not vote by now": {[]id.Node{3}, "1 2 4"},
		"a majority":                   {[]id.Node{1, 2}, "1 2 4"},
	} {
		for _, drained := range []bool{true, false} {
			w := newModelCluster(t, 1, 2, 3, 4, 5, 6, 7, 8, 9)
			w.settle()
			w.create("t", 1, nil)
			w.settle()
			w.assign(1, 2, 3)
			w.arrive()
			w.assign(1, 2, 4)
			w.takeDown(4)
			for _, n := range test.lost {
				w.takeDown(n)
				if r := w.apply(catalog.Drain{Node: n, On: drained}); r.Err != nil {
					t.Fatal(r.Err)
				}
			}
			if w.now += 15_000; !drained {
				w.now += 24 * 3_600_000
			}
			w.round()
			if !drained && slices.Equal(test.lost, []id.Node{3}) { // the target is dead too, so it is replaced
				if to := nodesOf(w.at().Replicas); len(to) != 3 || to[0] != 1 || to[1] != 2 || to[2] <= 4 {
					t.Errorf("%s: assigned to %s, want 1, 2 and a live broker", name, w.places())
				}
				continue
			}
			if got := w.places(); got != test.want {
				t.Errorf("%s, drained %v: assigned to %s, want %s", name, drained, got, test.want)
			}
		}
	}
}
