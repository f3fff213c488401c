package planner

import (
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Moves for balance take all slots and never finish. Some of them keep a replica on the lost broker.
func TestStuckMovesDoNotHoldUpRebuilds(t *testing.T) {
	w := newRackedCluster(t, 6, 1)
	w.create("t", 96, nil)
	w.settle()
	w.join(7, 0)
	for range 5 {
		w.round()
	}
	if n := countMoving(w.fold.State()); n != w.planner.Moves {
		t.Fatalf("%d moves run, want %d", n, w.planner.Moves)
	}
	stuck := w.fold.State().Version
	w.planner.Moves = 2
	w.kill(3)
	for range 50 {
		w.round()
		for at, a := range w.input().assignments {
			if a.Moving() && a.Version > stuck {
				w.must(a.Moved(at))
			}
		}
	}
	if replicas, _ := w.holds(); replicas[3] > 0 {
		t.Errorf("%d replicas are not rebuilt", replicas[3])
	}
}

func TestConcurrentMovesGrowWithTheCluster(t *testing.T) {
	for joining, want := range map[int]int{1: gentleMoves, 30: 60} {
		w := newRackedCluster(t, 30, 1)
		w.create("t", 300, nil)
		w.settle()
		w.measureWith(nil, w.sized(gib))
		for n := range joining {
			w.join(id.Node(31+n), 0)
		}
		for range 10 {
			w.round()
		}
		if n := countMoving(w.fold.State()); n < want || n > gentleMoves*joining+1 { // the catalog is small
			t.Errorf("%d brokers join, and %d partitions move at once, want at least %d", joining, n, want)
		}
	}
}

func TestBalancingOffLeavesRepairsDrainsAndRebalance(t *testing.T) {
	for _, atOnce := range []int{1, 4} {
		w := newRackedCluster(t, 5, 1)
		w.create("t", 30, nil)
		w.settle()
		w.off = true
		w.join(6, 0)
		if n := w.settle(); n > 0 {
			t.Errorf("a join causes %d assignments", n)
		}
		damaged := w.at().Replicas[0]
		w.lost[damaged.Replica] = true
		if w.settle(); slices.Contains(w.at().Replicas, damaged) {
			t.Error("a damaged replica is not replaced")
		}
		w.must(catalog.Drain{Node: 1, On: true})
		w.kill(2)
		w.settle()
		if replicas, _ := w.holds(); replicas[1]+replicas[2] > 0 {
			t.Errorf("with 1 drained and 2 lost, brokers hold %v", replicas)
		}
		w.must(catalog.Drain{Node: 1})
		w.settle()
		for range 100 {
			held := w.planner.Preview(w.input()).Held
			for _, m := range held[:min(len(held), atOnce)] {
				w.must(catalog.Assign{Partition: m.Partition, Nodes: m.To, If: m.Assigned})
			}
			w.arrive()
		}
		w.checkSpread("after an explicit rebalance")
	}
}

// The first topic should grow, but only broker 4 has room, for one replica.
func TestGrowthDoesNotTakeTheRoomOfARebuild(t *testing.T) {
	w := newRackedCluster(t, 6, 1)
	w.must(catalog.CreateTopic{Name: "grows", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 5)})
	w.must(catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3)})
	w.must(catalog.AlterTopic{Topic: catalog.FirstUserTopic, Set: map[string]string{"replicas": "5"}})
	w.measureWith(map[id.Node]int64{4: 3 * gib}, w.sized(2*gib))
	w.disks[5], w.disks[6] = DiskFull{}, DiskFull{}
	w.kill(3)
	w.settle()
	if replicas, _ := w.holds(); replicas[3] > 0 {
		t.Errorf("brokers hold %v", replicas)
	}
}

func TestRebuildLeavesATargetThatFills(t *testing.T) {
	w := newRackedCluster(t, 5, 1)
	w.must(catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3)})
	w.kill(3)
	w.round()
	target := incoming(w.at())[0].Node
	w.disks[target] = DiskFull{FullFor: w.planner.CancelAfter}
	w.round()
	if nodes := nodesOf(w.at().Replicas); slices.Contains(nodes, target) {
		t.Errorf("it stays on %v, although %v is full", nodes, target)
	}
}

func TestDrainKeepsRacksApartDuringARestart(t *testing.T) {
	w := newRackedCluster(t, 6, 3)
	w.must(catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3)})
	w.must(catalog.Drain{Node: 1, On: true})
	w.takeDown(4)
	if w.round(); w.places() != "1 2 3" {
		t.Errorf("while the rack's other broker restarts, it moves to %s", w.places())
	}
	w.kill(4)
	if w.round(); w.places() == "1 2 3" {
		t.Error("it waits for a dead broker")
	}
}

func TestCatalogKeepsItsLeaderDuringMoves(t *testing.T) {
	w := newRackedCluster(t, 3, 1)
	own, _ := w.fold.State().Assignment(catalog.Partition())
	nodes := nodesOf(own.Replicas)
	w.must(catalog.CreateTopic{Name: "t", Partitions: 4, Placements: catalog.PlaceOn(4, nodes[0]), Pinned: true})
	at := id.Partition{Topic: catalog.FirstUserTopic}
	w.must(catalog.Assign{Partition: at, Nodes: nodes, If: catalog.AnyVersion, Pinned: true})
	if plan := w.round(); plan != "" {
		t.Errorf("during a move: %s", plan)
	}
	if w.arrive(); w.round() == "" {
		t.Error("after the move, one broker still leads everything")
	}
}

// The first partition has one replica on a broker that is down, and one whose log is lost.
func TestMoveWithoutAMajorityDoesNotHoldUpADrain(t *testing.T) {
	w := newRackedCluster(t, 6, 1)
	w.must(catalog.CreateTopic{Name: "stuck", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3)})
	w.must(catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 4, 5)})
	stuck := id.Partition{Topic: catalog.FirstUserTopic}
	w.must(catalog.Drain{Node: 1, On: true})
	w.must(catalog.Assign{Partition: stuck, Nodes: []id.Node{4, 2, 3}, If: catalog.AnyVersion})
	w.lost[w.at().Replicas[1].Replica] = true
	w.takeDown(3)
	w.planner.Moves = 1
	for range 100 {
		in := w.input()
		in.Leaderless = map[id.Partition]bool{stuck: true}
		for _, step := range w.planner.Next(in) {
			w.must(step.Command)
		}
		for at, a := range w.input().assignments {
			if a.Moving() && at != stuck {
				w.must(a.Moved(at))
			}
		}
	}
	if a, _ := w.fold.State().Assignment(id.Partition{Topic: stuck.Topic + 1}); slices.Contains(nodesOf(a.All()), 1) {
		t.Errorf("the healthy partition stays on the draining broker: %+v", a)
	}
}
