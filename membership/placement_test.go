package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

// seeds is the number of random clusters on which each property is tested.
const seeds = 100

// drawSites generates brokers, and assigns them to the given number of racks in turn. With 0 they
// have no rack.
func drawSites(r *rand.Rand, count, racks int) []Site {
	sites := make([]Site, count)
	for i := range sites {
		sites[i] = Site{Node: id.NewNode(r)}
		if racks > 0 {
			sites[i].Rack = fmt.Sprint("rack", i%racks)
		}
	}
	return sites
}

// unplaced returns partitions that have no replicas yet.
func unplaced(count, replicas int) []Assignment {
	partitions := make([]Assignment, count)
	for i := range partitions {
		partitions[i] = Assignment{Partition: id.Partition{Topic: id.TopicID(1 + i/16), Number: int32(i % 16)}, Replicas: replicas}
	}
	return partitions
}

// moved counts the replicas of after that are not in before.
func moved(before, after []Assignment) int {
	count := 0
	for i, a := range after {
		for _, n := range a.Nodes {
			if !slices.Contains(before[i].Nodes, n) {
				count++
			}
		}
	}
	return count
}

// checkPlaced checks an assignment against the guarantees of Place.
func checkPlaced(t *testing.T, sites []Site, placed []Assignment) {
	t.Helper()
	rack, sizes, open := map[id.Node]string{}, map[string]int{}, 0
	for _, s := range sites {
		if !s.Draining {
			rack[s.Node] = s.Rack
			sizes[s.Rack]++
			open++
		}
	}
	var ofRacks []int
	for _, size := range sizes {
		ofRacks = append(ofRacks, size)
	}
	for _, a := range placed {
		if len(a.Nodes) != min(a.Replicas, open) {
			t.Fatalf("%v has %d replicas, wants %d of %d sites", a.Partition, len(a.Nodes), a.Replicas, open)
		}
		distinct, inRack := map[id.Node]bool{}, map[string]int{}
		for _, n := range a.Nodes {
			name, found := rack[n]
			if !found {
				t.Fatalf("%v is on %v, which may hold nothing", a.Partition, n)
			}
			distinct[n] = true
			inRack[name]++
		}
		if len(distinct) != len(a.Nodes) {
			t.Fatalf("%v has two replicas on one node: %v", a.Partition, a.Nodes)
		}
		for name, held := range inRack {
			if limit := minRackLimit(ofRacks, len(a.Nodes)); held > limit {
				t.Fatalf("%v has %d replicas in %q, where %d would do", a.Partition, held, name, limit)
			}
		}
	}
}

// checkEven checks that loads are within 10% of the even share, or within one.
func checkEven(t *testing.T, sites []Site, placed []Assignment) {
	t.Helper()
	replicas, leaders := map[id.Node]int{}, map[id.Node]int{}
	total := 0
	for _, a := range placed {
		for _, n := range a.Nodes {
			replicas[n]++
			total++
		}
		leaders[a.Nodes[0]]++
	}
	check := func(what string, got, total int, s Site) {
		share := float64(total) / float64(len(sites))
		if off := max(share-float64(got), float64(got)-share); off > max(share/10, 1) {
			t.Fatalf("%v has %d %s; its even share is %.1f", s.Node, got, what, share)
		}
	}
	for _, s := range sites {
		check("replicas", replicas[s.Node], total, s)
		check("leaders", leaders[s.Node], len(placed), s)
	}
}

func TestPlacementIsEvenAndValid(t *testing.T) {
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 1))
		racks := int(seed % 4)
		sites := drawSites(r, 3*max(racks, 1)+r.IntN(3)*max(racks, 1), racks)
		partitions := unplaced(1+r.IntN(300), []int{1, 3, 3, 5}[r.IntN(4)])
		placed := Place(sites, partitions)
		checkPlaced(t, sites, placed)
		checkEven(t, sites, placed)
	}
}

func TestRacksOutrankEvenness(t *testing.T) {
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 3))
		sites := drawSites(r, 5, 0)
		for i := range sites {
			sites[i].Rack = []string{"a", "b", "b", "b", "b"}[i]
		}
		placed := Place(sites, unplaced(64, 3))
		checkPlaced(t, sites, placed)
		held := map[id.Node]int{}
		for _, a := range placed {
			for _, n := range a.Nodes {
				held[n]++
			}
		}
		if held[sites[0].Node] != 64 {
			t.Fatalf("the only site of rack a has %d of 64 partitions", held[sites[0].Node])
		}
		for _, s := range sites[1:] {
			if held[s.Node] < 31 || held[s.Node] > 33 {
				t.Fatalf("of 128 replicas in rack b a site of four has %d", held[s.Node])
			}
		}
	}
}

func TestPlacementDoesNotSeeTheOrderGiven(t *testing.T) {
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 4))
		sites, partitions := drawChaotic(r)
		want := Place(sites, partitions)
		r.Shuffle(len(sites), func(i, j int) { sites[i], sites[j] = sites[j], sites[i] })
		r.Shuffle(len(partitions), func(i, j int) { partitions[i], partitions[j] = partitions[j], partitions[i] })
		if d := cmp.Diff(want, Place(sites, partitions)); d != "" {
			t.Fatalf("seed %d: another order, another placement (-want +got):\n%s", seed, d)
		}
	}
}

func TestPlacingAgainChangesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3 * seeds) {
		r := rand.New(rand.NewPCG(seed, 5))
		sites, partitions := drawChaotic(r)
		once := Place(sites, partitions)
		if d := cmp.Diff(once, Place(sites, once)); d != "" {
			t.Fatalf("seed %d (-once +twice):\n%s", seed, d)
		}
	}
}

// drawChaotic generates a cluster with uneven racks, draining and lost sites, and replicas
// anywhere.
func drawChaotic(r *rand.Rand) ([]Site, []Assignment) {
	sites := drawSites(r, 2+r.IntN(9), 0)
	for i := range sites {
		sites[i].Rack = fmt.Sprint(r.IntN(1 + r.IntN(4)))
		sites[i].Draining = r.IntN(6) == 0
	}
	gone := id.NewNode(r)
	partitions := unplaced(1+r.IntN(200), 1)
	for i := range partitions {
		partitions[i].Replicas = []int{0, 1, 3, 3, 3, 5}[r.IntN(6)]
		for range r.IntN(6) {
			node := gone
			if j := r.IntN(len(sites) + 1); j < len(sites) {
				node = sites[j].Node
			}
			partitions[i].Nodes = append(partitions[i].Nodes, node)
		}
	}
	return sites, partitions
}

// TestJoiningMovesItsShare checks that a join moves at most 1.3/(N+1) of the replicas at the median
// of 100 rings, and 1.6/(N+1) at worst.
func TestJoiningMovesItsShare(t *testing.T) {
	t.Parallel()
	for _, racks := range []int{0, 3} {
		for _, partitions := range []int{48, 200} {
			for _, n := range []int{3, 6, 9} {
				var shares []float64 // in units of 1/(N+1) of the replicas
				for seed := range uint64(seeds) {
					shares = append(shares, joinOne(t, rand.New(rand.NewPCG(seed, 6)), n, racks, partitions))
				}
				slices.Sort(shares)
				median, worst := shares[seeds/2], shares[seeds-1]
				t.Logf("racks %d, partitions %3d, %d nodes and one more: median %.3f/(N+1), worst %.3f/(N+1)",
					racks, partitions, n, median, worst)
				if median > 1.3 || worst > 1.6 {
					t.Errorf("a join moves too much: median %.3f/(N+1), worst %.3f/(N+1)", median, worst)
				}
			}
		}
	}
}

// joinOne adds a node to n nodes with a history, in which one node left and topics were created and
// grew. It returns what moves, in units of 1/(N+1) of the replicas.
func joinOne(t *testing.T, r *rand.Rand, n, racks, partitions int) float64 {
	t.Helper()
	sites := drawSites(r, n+1, racks)
	before := Place(append(drawSites(r, 1, racks), sites[:n]...), unplaced(partitions/2+r.IntN(partitions/2), 3))
	before = append(before, unplaced(partitions, 3)[len(before):]...)
	before = Place(sites[:n], before)
	after := Place(sites, before)
	checkPlaced(t, sites, after)
	if racks == 0 {
		checkEven(t, sites, after)
	}
	return float64(moved(before, after)) * float64(n+1) / float64(3*partitions)
}

func TestRemovalMovesWhatWasThere(t *testing.T) {
	for _, draining := range []bool{false, true} {
		excess := 0
		for seed := range uint64(seeds) {
			r := rand.New(rand.NewPCG(seed, 7))
			sites := drawSites(r, 4+r.IntN(6), 0)
			before := Place(sites, unplaced(256, 3))
			leaving := sites[0].Node
			held := 0
			for _, a := range before {
				held += count(slices.Contains(a.Nodes, leaving))
			}
			rest := slices.Clone(sites[1:])
			if draining {
				rest = append(rest, Site{Node: leaving, Draining: true})
			}
			after := Place(rest, before)
			checkPlaced(t, rest, after)
			checkEven(t, sites[1:], after)
			more := moved(before, after) - held
			excess = max(excess, more)
			if more > held/10 {
				t.Fatalf("seed %d: %d replicas were on the node, %d more moved", seed, held, more)
			}
		}
		t.Logf("draining %v: at most %d replicas moved beyond those on the node", draining, excess)
	}
}

func TestDrainingKeepsWhatHasNowhereToGo(t *testing.T) {
	sites := []Site{{Node: 1}, {Node: 2, Draining: true}, {Node: 3}}
	partition := id.Partition{Topic: 1}
	got := Place(sites, []Assignment{{Partition: partition, Replicas: 3, Nodes: []id.Node{2, 1, 9, 3}}})
	want := []Assignment{{Partition: partition, Replicas: 3, Nodes: []id.Node{1, 3, 2}}}
	if d := cmp.Diff(want, got); d != "" {
		t.Fatalf("with two sites for three replicas (-want +got):\n%s", d)
	}
	sites[0].Draining, sites[2].Draining = true, true
	if d := cmp.Diff([]id.Node{2, 1, 3}, Place(sites, []Assignment{{Replicas: 3, Nodes: []id.Node{2, 1, 9, 3}}})[0].Nodes); d != "" {
		t.Fatalf("with no site at all (-want +got):\n%s", d)
	}
}

// TestFullSitesAreGivenNothing marks some sites of a chaotic cluster full. They may keep their
// replicas, and the others take the rest.
func TestFullSitesAreGivenNothing(t *testing.T) {
	t.Parallel()
	kept := 0
	for seed := range uint64(3 * seeds) {
		r := rand.New(rand.NewPCG(seed, 11))
		sites, partitions := drawChaotic(r)
		for i := range sites {
			sites[i].Full = r.IntN(3) == 0
		}
		placed := Place(sites, partitions)
		for i, a := range placed {
			open := 0
			for _, s := range sites {
				had := slices.Contains(partitions[i].Nodes, s.Node)
				if !s.Draining && (had || !s.Full) {
					open++
				}
				if holds := slices.Contains(a.Nodes, s.Node); holds && s.Full && !had {
					t.Fatalf("seed %d: %v goes from %v to %v, where %v is full", seed, a.Partition, partitions[i].Nodes, a.Nodes, s.Node)
				} else if holds && s.Full {
					kept++
				}
			}
			if len(a.Nodes) < min(a.Replicas, open) {
				t.Fatalf("seed %d: %v has %d replicas, wants %d, and %d sites may hold it", seed, a.Partition, len(a.Nodes), a.Replicas, open)
			}
		}
		twice := Place(sites, placed)
		if d := cmp.Diff(twice, Place(sites, twice)); d != "" {
			t.Fatalf("seed %d: it does not come to rest (-twice +again):\n%s", seed, d)
		}
	}
	if kept == 0 {
		t.Error("no full site keeps anything")
	}
}

func TestGrowingKeepsTheLeaderAndItsData(t *testing.T) {
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 8))
		sites := drawSites(r, 3, 0)
		before := Place(sites[:1], unplaced(30, 1))
		for i := range before {
			before[i].Replicas = 3
		}
		after := Place(sites, before)
		checkPlaced(t, sites, after)
		checkEven(t, sites, after)
		if got := moved(before, after); got != 60 {
			t.Fatalf("from 1 to 3 replicas of 30 partitions %d replicas are new", got)
		}
	}
}

// TestDataMovesLast: of two replicas that a site could give away, the one without data goes, whatever the ring prefers.
func TestDataMovesLast(t *testing.T) {
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 10))
		sites := drawSites(r, 4, 0)
		partitions := unplaced(2, 1)
		data := r.IntN(2)
		partitions[data].Nodes = []id.Node{sites[0].Node}
		l := newLayout(sites, partitions)
		at := l.placed[data].was[0]
		l.placed[0].at, l.placed[1].at = []int{at}, []int{at}
		b := balance{layout: l, role: asReplica, copies: true}
		if b.cheaper(l.placed[data], l.placed[1-data], at, (at+1)%len(sites)) {
			t.Fatalf("seed %d: partition %d would move, and it has the data", seed, data)
		}
	}
}

func BenchmarkPlace(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 9))
	sites := drawSites(r, 11, 0)
	fresh := unplaced(1000, 3)
	placed := Place(sites[:10], fresh)
	for name, run := range map[string]func(){
		"fresh":     func() { Place(sites[:10], fresh) },
		"unchanged": func() { Place(sites[:10], placed) },
		"join":      func() { Place(sites, placed) },
		"leave":     func() { Place(sites[1:10], placed) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				run()
			}
		})
	}
}

// Place makes all the changes of Plan at once, and returns the assignments, ordered by partition.
func Place(sites []Site, partitions []Assignment) []Assignment {
	l := newLayout(sites, partitions)
	l.complete()
	l.moveReplicas()
	l.moveLeaders()
	return l.assignments()
}
