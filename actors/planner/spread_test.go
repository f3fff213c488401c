package planner

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// newRackedCluster returns a cluster at the newest level, with brokers that take the racks in turn.
func newRackedCluster(t testing.TB, brokers, racks int) *modelCluster {
	w := newModelCluster(t, 1)
	w.planner.Moves = 16
	for n := range brokers {
		w.join(id.Node(n+1), n%racks)
	}
	w.settle()
	w.must(catalog.Raise{Level: catalog.NewestLevel})
	w.settle()
	return w
}

func (w *modelCluster) join(n id.Node, rack int) {
	w.members[n] = membership.Member{Node: n, Alive: true, Level: catalog.NewestLevel, Rack: fmt.Sprint(rack)}
}

// kill takes a broker down for so long that it counts as dead.
func (w *modelCluster) kill(n id.Node) {
	w.takeDown(n)
	w.now += id.Timestamp(w.planner.ReplaceAfter.Milliseconds())
}

// converge plans until nothing is left to do, while moves finish in random order. It returns the
// number of replicas that were copied.
func (w *modelCluster) converge(r *rand.Rand) int {
	w.t.Helper()
	before := w.fold.State().NextReplica
	for range 1000 {
		if w.round() == "" && countMoving(w.fold.State()) == 0 {
			return int(w.fold.State().NextReplica - before)
		}
		for at, a := range w.input().assignments {
			if a.Moving() && r.IntN(4) > 0 {
				w.must(a.Moved(at))
			}
		}
	}
	w.t.Fatalf("it never settles: %s", w.round())
	return 0
}

// checkSpread checks that no broker has over one replica or leader of a topic more than its share,
// rounded up, and that planning again changes nothing.
func (w *modelCluster) checkSpread(when string) {
	w.t.Helper()
	brokers := len(w.members) - len(w.away)
	for t := range w.fold.State().Topics.Values() {
		replicas, leaders, all := map[id.Node]int{}, map[id.Node]int{}, 0
		for _, a := range t.Partitions {
			leaders[a.Replicas[0].Node]++
			for _, r := range a.Replicas {
				replicas[r.Node]++
				all++
			}
		}
		check := func(what string, held map[id.Node]int, total int) {
			if highest := slices.Max(slices.Collect(maps.Values(held))); highest > (total+brokers-1)/brokers+1 {
				w.t.Errorf("%s: one of %d brokers has %d of the %d %s of %s", when, brokers, highest, total, what, t.Name)
			}
		}
		check("replicas", replicas, all)
		check("leaders", leaders, len(t.Partitions))
	}
	if plan := w.planner.Preview(w.input()); len(plan.Next)+len(plan.Held) > 0 {
		w.t.Errorf("%s: planning again gives %+v", when, plan)
	}
}

// Each seed is a cluster of another size. Every rack gains a broker, and then loses one.
func TestTopicsStayEvenThroughJoinsAndLosses(t *testing.T) {
	testenv.Long(t)
	for seed := range 98 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			brokers, racks := 3+seed%98, 1+r.IntN(5)
			for brokers%racks != 0 {
				racks--
			}
			w := newRackedCluster(t, brokers, racks)
			for i := range 2 + r.IntN(10) {
				partitions := 1 + r.IntN([]int{3, 24, 2 * brokers}[r.IntN(3)])
				replicas := min([]int{1, 3, 3, 3, 5}[r.IntN(5)], (brokers-1)|1)
				w.create(id.Topic(fmt.Sprint("t", i)), int32(partitions), map[string]string{"replicas": fmt.Sprint(replicas)})
			}
			w.converge(r)
			w.checkSpread("at first")
			for rack := range racks {
				w.checkJoin(r, id.Node(brokers+rack+1), rack)
			}
			w.checkSpread("after joins")
			for rack := range racks {
				w.remove(r, id.Node(1+rack+racks*r.IntN(brokers/racks)))
			}
			w.checkSpread("after losses")
		})
	}
}

// checkJoin adds a broker, and checks that at most 1.25 times its share, rounded up, moves.
func (w *modelCluster) checkJoin(r *rand.Rand, n id.Node, rack int) {
	voters := w.catalogHas()
	w.join(n, rack)
	moved, replicas := w.converge(r)-(w.catalogHas()-voters), 0
	for _, a := range w.input().assignments {
		replicas += len(a.Replicas)
	}
	if share := (replicas + len(w.members) - 1) / len(w.members); 4*moved > 5*share {
		w.t.Errorf("broker %d joins rack %d: %d replicas move, and its share is %d", n, rack, moved, share)
	}
}

// remove loses a broker. Partitions with no other replica are drained once the rest is rebuilt.
func (w *modelCluster) remove(r *rand.Rand, n id.Node) {
	member := w.members[n]
	w.kill(n)
	w.converge(r)
	w.must(catalog.Drain{Node: n, On: true})
	w.bringUp(n)
	w.members[n] = member
	w.converge(r)
	w.must(catalog.Dismiss{Node: n})
	delete(w.members, n)
}

func TestNewPartitionsAreSpreadBesideAnEmptyBroker(t *testing.T) {
	w := newRackedCluster(t, 5, 1)
	w.create("old", 60, nil)
	w.off = true
	w.join(6, 0)
	w.settle()
	w.create("new", 8, nil)
	topic := w.fold.State().Topic("new")
	all, err := w.input().Place(topic.Name, topic.ID, 8, 4, 3)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range topic.Partitions {
		all = append(all, nodesOf(a.Replicas))
	}
	replicas, leaders := 0, 0
	for _, nodes := range all {
		if slices.Contains(nodes, 6) {
			replicas++
		}
		if nodes[0] == 6 {
			leaders++
		}
	}
	if replicas != 6 || leaders != 2 {
		t.Errorf("the empty broker holds %d and leads %d of 12 partitions, want 6 and 2", replicas, leaders)
	}
}

// The totals are even, but each topic is on three of four brokers, and has one leader.
func TestUnevenTopicsAreSpreadLeadersFirst(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	for n := range id.Node(4) {
		partitions := int32(48 + n)
		w.must(catalog.CreateTopic{
			Name: id.Topic(fmt.Sprint("t", int(n))), Partitions: partitions,
			Placements: catalog.PlaceOn(partitions, 1+n, 1+(n+1)%4, 1+(n+2)%4),
		})
	}
	for countMoving(w.fold.State()) == 0 && w.round() != "" {
	}
	led := 0
	for _, a := range w.fold.State().Topic("t3").Partitions {
		if a.Replicas[0].Node == 4 {
			led++
		}
	}
	if led != 17 {
		t.Errorf("when data starts to move, a broker leads %d of 51 partitions, want 17", led)
	}
	w.settle()
	w.checkSpread("after the upgrade")
}

func TestTransferIsNotUndone(t *testing.T) {
	w := newRackedCluster(t, 12, 1)
	w.create("t", 36, nil)
	w.settle()
	for number := range int32(36) {
		at := id.Partition{Topic: catalog.FirstUserTopic, Number: number}
		a, _ := w.fold.State().Assignment(at)
		nodes := nodesOf(a.Replicas)
		slices.Reverse(nodes)
		w.must(catalog.Assign{Partition: at, Nodes: nodes, If: a.Version})
		w.settle()
		if a, _ = w.fold.State().Assignment(at); a.Replicas[0].Node != nodes[0] {
			t.Errorf("%v was transferred to %v, and is on %v", at, nodes[0], a.Replicas)
		}
	}
}

// BenchmarkPlan plans for 100 brokers in three racks, with 50,000 partitions.
func BenchmarkPlan(b *testing.B) {
	for _, topics := range []int{50, 5000} {
		w := newRackedCluster(b, 100, 3)
		for i := range topics {
			w.create(id.Topic(fmt.Sprint("t", i)), int32(50_000/topics), nil)
		}
		w.converge(rand.New(rand.NewPCG(1, 1)))
		run := func(name string) {
			in := w.input()
			b.Run(fmt.Sprintf("topics=%d/%s/next", topics, name), func(b *testing.B) {
				for b.Loop() {
					w.planner.assign(in)
				}
			})
			b.Run(fmt.Sprintf("topics=%d/%s/preview", topics, name), func(b *testing.B) {
				for b.Loop() {
					w.planner.Preview(in)
				}
			})
		}
		run("settled")
		w.join(101, 1)
		w.round()
		run("join")
		w.kill(7)
		run("loss")
	}
}
