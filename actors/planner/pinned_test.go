package planner

import (
	"fmt"
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// newPinnedCluster returns a cluster whose first topic is pinned to the given placements.
func newPinnedCluster(t *testing.T, brokers []id.Node, placements ...[]id.Node) *modelCluster {
	w := newModelCluster(t, brokers...)
	w.settle()
	w.must(catalog.Raise{Level: catalog.NewestLevel})
	w.must(catalog.CreateTopic{Name: "pinned", Partitions: int32(len(placements)), Placements: placements, Pinned: true})
	return w
}

func (w *modelCluster) must(c catalog.Command) {
	w.t.Helper()
	if r := w.apply(c); r.Err != nil {
		w.t.Fatal(r.Err)
	}
}

// pinnedPlacements settles the cluster and returns the placements of its first topic, as they are
// after a restart from a snapshot.
func (w *modelCluster) pinnedPlacements() (all [][]id.Node) {
	w.t.Helper()
	restored := catalog.NewStateMachine()
	if err := restored.Restore(w.fold.Snapshot()); err != nil {
		w.t.Fatal(err)
	}
	w.fold = restored
	w.settle()
	for _, a := range w.fold.State().Topic("pinned").Partitions {
		all = append(all, nodesOf(a.Replicas))
	}
	return all
}

func TestPinnedPartitionsStay(t *testing.T) {
	for _, nodes := range [][]id.Node{{2}, {2, 1, 3}} {
		want := slices.Repeat([][]id.Node{nodes}, 8)
		w := newPinnedCluster(t, []id.Node{1, 2, 3, 4}, want...)
		w.create("other", 8, nil)
		w.bringUp(5)
		m := w.members[5]
		m.Rack = "elsewhere"
		w.members[5] = m
		if got := w.pinnedPlacements(); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("pinned to %v, now on %v", nodes, got)
		}
		w.must(catalog.Drain{Node: 2, On: true})
		drained := w.pinnedPlacements()
		for _, got := range drained {
			if len(got) != len(nodes) || slices.Contains(got, 2) || len(got) == 3 && !(slices.Contains(got, 1) && slices.Contains(got, 3)) {
				t.Errorf("pinned to %v, and on %v after broker 2 was drained", nodes, got)
			}
		}
		w.bringUp(6, 7)
		if got := w.pinnedPlacements(); fmt.Sprint(got) != fmt.Sprint(drained) {
			t.Errorf("the drain removed the pins: from %v to %v", drained, got)
		}
	}
}

func TestTwoReplicasGrowWithTheCluster(t *testing.T) {
	w := newPinnedCluster(t, []id.Node{1, 2}, []id.Node{2, 1})
	if got := fmt.Sprint(w.pinnedPlacements()); got != fmt.Sprint([][]id.Node{{2, 1}}) {
		t.Errorf("on two brokers: %s", got)
	}
	w.bringUp(3)
	if got := fmt.Sprint(w.pinnedPlacements()); got != fmt.Sprint([][]id.Node{{2, 1, 3}}) {
		t.Errorf("on three brokers: %s", got)
	}
}

func TestPinsCanBeRemoved(t *testing.T) {
	w := newPinnedCluster(t, []id.Node{1, 2, 3}, []id.Node{2}, []id.Node{2})
	topic := w.fold.State().Topic("pinned").ID
	w.must(catalog.Assign{Partition: id.Partition{Topic: topic}, Nodes: []id.Node{2}, If: catalog.AnyVersion})
	if got := w.pinnedPlacements(); len(got[0]) != 3 || len(got[1]) != 1 {
		t.Errorf("after an assignment without a pin: %v", got)
	}
	w.must(catalog.AlterTopic{Topic: topic, Set: map[string]string{"replicas": "3"}})
	if got := w.pinnedPlacements(); len(got[1]) != 3 {
		t.Errorf("after a change of the replication factor: %v", got)
	}
}

// Raising the replication factor with Kafka's tools takes effect, however long a target is down.
func TestPinnedMoveOutlastsAnOutage(t *testing.T) {
	for _, lost := range []bool{false, true} {
		w := newModelCluster(t, 1, 2, 3)
		w.settle()
		w.apply(catalog.Raise{Level: catalog.NewestLevel})
		w.takeDown(3)
		at := id.Partition{Topic: catalog.FirstUserTopic}
		for _, c := range []catalog.Command{
			catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1), Pinned: true},
			catalog.Assign{Partition: at, Nodes: []id.Node{1, 2, 3}, If: catalog.AnyVersion, Pinned: true},
			catalog.AlterTopic{Topic: at.Topic, Set: map[string]string{"replicas": "3"}},
		} {
			if r := w.apply(c); r.Err != nil {
				t.Fatal(r.Err)
			}
		}
		w.now += id.Timestamp(w.planner.ReplaceAfter.Milliseconds()) - 1
		if lost {
			w.now++
		}
		w.round()
		w.bringUp(3)
		w.settle()
		if a, _ := w.fold.State().Assignment(at); len(a.Replicas) != 3 || a.Pinned == lost {
			t.Errorf("target lost: %t: the assignment is %+v", lost, a)
		}
	}
}
