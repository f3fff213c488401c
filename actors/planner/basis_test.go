package planner

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// A round in which nothing has changed does not look at the partitions, also while a broker is away.
func TestUnchangedClusterIsNotPlannedAgain(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.create("many", 500, nil)
	w.settle()
	w.takeDown(4)
	allocations := testing.AllocsPerRun(5, func() {
		w.now += 1000
		w.planner.Next(w.input())
	})
	if allocations > 100 {
		t.Errorf("a round makes %v allocations with 500 partitions", allocations)
	}
}

// Whatever happens to a cluster, a planner that has seen all of it decides the same as a new one.
func TestPlannerDecidesTheSameWithoutItsMemory(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := newModelCluster(t, 1, 2, 3)
		w.settle()
		w.create("t", 6, nil)
		for round := range 100 {
			switch n := id.Node(1 + r.IntN(5)); r.IntN(12) {
			case 0:
				w.takeDown(n)
			case 1:
				w.cutLink(n)
			case 2, 3, 4:
				w.bringUp(n)
			case 5:
				w.disks[n] = w.disks[n].After(10*time.Second, true, time.Second)
			case 6:
				delete(w.disks, n)
			case 7:
				w.lost[id.Replica(r.IntN(int(w.fold.State().NextReplica)))] = true
			case 8:
				w.arrive()
			case 9:
				delete(w.away, n) // a link is back, and gossip is not
			default:
				w.now += 35_000
			}
			fresh := w.planner
			fresh.settled = basis{}
			steps := w.planner.Next(w.input())
			if d := cmp.Diff(fresh.Next(w.input()), steps); d != "" {
				t.Fatalf("seed %d, round %d (-new +old):\n%s", seed, round, d)
			}
			for _, s := range steps {
				w.apply(s.Command)
			}
		}
	}
}

// A link that comes back is enough of a change: fewer than a third are away then, and the dead broker is replaced.
func TestPlannerSeesThatFewerAreAway(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("t", 20, nil)
	w.settle()
	w.takeDown(5)
	w.now += 120_000
	w.takeDown(4)
	before := w.planner.Next(w.input())
	delete(w.away, 4)
	if after := w.planner.Next(w.input()); len(before) > 0 || len(after) == 0 {
		t.Errorf("%d steps while two are away and %d while one is, want none and some", len(before), len(after))
	}
}
