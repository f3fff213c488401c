package planner

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

const gib = 1 << 30

// measureWith gives the model disks and partitions of the given sizes. A new replica takes no space
// until its move has finished, so the planner must reserve it.
func (w *modelCluster) measureWith(disks map[id.Node]int64, sizes map[id.Partition]PartitionUsage) {
	w.measure = func() *Usage {
		u, used := &Usage{Disks: map[id.Node]DiskSpace{}, Partitions: sizes}, map[id.Node]int64{}
		for at, a := range (&Input{State: w.fold.State()}).assignments {
			for _, r := range a.All() {
				if !slices.Contains(incoming(a), r) {
					used[r.Node] += sizes[at].Bytes
				}
			}
		}
		for n, size := range disks {
			if used[n] > size {
				w.t.Fatalf("broker %v holds %d bytes on a disk of %d", n, used[n], size)
			}
			u.Disks[n] = DiskSpace{Total: size, Free: size - used[n]}
		}
		return u
	}
}

// userPartitions returns the partitions of user topics, in order.
func (w *modelCluster) userPartitions() []id.Partition {
	return slices.DeleteFunc(w.fold.State().Partitions(), func(at id.Partition) bool { return at.Topic < catalog.FirstUserTopic })
}

func (w *modelCluster) sized(bytes int64) map[id.Partition]PartitionUsage {
	sizes := map[id.Partition]PartitionUsage{}
	for _, at := range w.userPartitions() {
		sizes[at] = PartitionUsage{Bytes: bytes}
	}
	return sizes
}

// Partitions grow until the small disks cannot hold their share, and then sizes and rates only waver.
func TestUnequalDisksNeitherFillNorOscillate(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 2))
		racks := 1 + 2*r.IntN(2)
		brokers := 6 + 3*r.IntN(3)
		w := newRackedCluster(t, brokers, racks)
		for i := range 4 {
			w.create(id.Topic(fmt.Sprint("t", i)), int32(brokers+r.IntN(24)), nil)
		}
		final, sizes, total := w.sized(0), w.sized(0), int64(0)
		for _, at := range w.userPartitions() {
			final[at] = PartitionUsage{Bytes: gib + r.Int64N(4*gib), WriteRate: 1 << r.IntN(24)}
			total += 3 * final[at].Bytes
		}
		disks, share := map[id.Node]int64{}, total/int64(brokers)
		for n := range w.members {
			disks[n] = 4 * share
		}
		disks[1], disks[2] = share/2, share*3/4
		w.measureWith(disks, sizes)
		scale := func(percent func() int64) {
			for _, at := range w.userPartitions() {
				sizes[at] = PartitionUsage{final[at].Bytes * percent() / 100, final[at].WriteRate * (90 + r.Int64N(21)) / 100}
			}
		}
		for percent := int64(20); percent <= 100; percent += 4 {
			scale(func() int64 { return percent })
			w.converge(r)
			if u := w.measure(); u.Disks[1].Crowded() || u.Disks[2].Crowded() {
				t.Fatalf("seed %d: at %d%% of the data, a disk stays crowded: %v", seed, percent, u.Disks)
			}
		}
		seen, last := map[string]bool{}, ""
		for range 40 {
			scale(func() int64 { return 96 + r.Int64N(9) })
			w.converge(r)
			now := w.layout()
			if now != last && seen[now] || len(seen) > 8 {
				t.Fatalf("seed %d: noise keeps changing the placement, %d times so far", seed, len(seen))
			}
			seen[now], last = true, now
		}
		w.kill(4)
		w.converge(r)
		if replicas, _ := w.holds(); replicas[4] > 0 {
			t.Errorf("seed %d: %d replicas are not rebuilt", seed, replicas[4])
		}
	}
}

// layout describes every partition's leader and brokers.
func (w *modelCluster) layout() string {
	var s []byte
	for _, a := range w.input().assignments {
		for _, n := range append(slices.Sorted(slices.Values(nodesOf(a.Replicas))), a.Replicas[0].Node) {
			s = append(s, byte(n))
		}
	}
	return string(s)
}

func TestRebuildStopsBeforeItsTargetIsFull(t *testing.T) {
	w := newRackedCluster(t, 3, 1)
	w.create("t", 12, nil)
	w.measureWith(map[id.Node]int64{4: 4 * gib}, w.sized(gib))
	w.kill(3)
	w.join(4, 0)
	for range 5 { // running moves count
		w.round()
	}
	w.settle()
	replicas, _ := w.holds()
	if crowded := w.planner.Preview(w.input()).Crowded; replicas[4] != 3 || !slices.Equal(crowded, []id.Node{4}) {
		t.Errorf("a disk of 4 GiB got %d replicas of 1 GiB; crowded: %v", replicas[4], crowded)
	}
}

func TestRepairNeedsRoom(t *testing.T) {
	w := newRackedCluster(t, 3, 1)
	w.create("t", 1, nil)
	w.off = true
	damaged := w.at().Replicas[1]
	w.measureWith(map[id.Node]int64{damaged.Node: 3 * gib}, w.sized(2*gib))
	w.lost[damaged.Replica] = true
	if n, plan := w.settle(), w.planner.Preview(w.input()); n > 0 || !slices.Equal(plan.Crowded, []id.Node{damaged.Node}) {
		t.Errorf("without room: %d assignments, and %+v", n, plan)
	}
	w.join(4, 0)
	w.settle()
	if nodes := nodesOf(w.at().Replicas); slices.Contains(nodes, damaged.Node) || len(nodes) != 3 {
		t.Errorf("it is on %v, although %v has no room", nodes, damaged.Node)
	}
}

func TestMoveThatWouldFillItsTargetIsCancelled(t *testing.T) {
	w := newRackedCluster(t, 4, 1)
	w.must(catalog.CreateTopic{Name: "t", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3)})
	w.assign(1, 2, 4)
	for _, size := range []int64{9 * gib, 11 * gib} {
		u := &Usage{
			Disks: map[id.Node]DiskSpace{4: {Total: 10 * gib, Free: gib}}, Partitions: w.sized(size),
			Copied: map[id.Replica]int64{w.at().Fresh: 9*gib - 1},
		}
		w.measure = func() *Usage { return u }
		if plan := w.round(); strings.Contains(plan, "would fill") != (size > 10*gib) {
			t.Errorf("%d bytes move to a disk of 10 GiB: %q", size, plan)
		}
	}
}

func TestRacksOutrankSpace(t *testing.T) {
	w := newRackedCluster(t, 4, 3)
	w.create("t", 9, nil)
	w.settle()
	w.measureWith(map[id.Node]int64{2: 10 * gib}, w.sized(gib))
	if plan := w.planner.Preview(w.input()); len(plan.Next) > 0 || !slices.Equal(plan.Crowded, []id.Node{2}) {
		t.Errorf("with the only broker of a rack crowded: %+v", plan)
	}
	w.join(5, 1)
	w.round()
	plan := w.planner.Preview(w.input())
	if len(plan.Crowded) > 0 || !slices.ContainsFunc(plan.Next, func(m partitions.Move) bool {
		return m.Bytes == gib && strings.Contains(m.Why, "disk space")
	}) {
		t.Errorf("with a second one: %+v", plan)
	}
}

func TestSmallReplicasEvenOutTotals(t *testing.T) {
	w := newRackedCluster(t, 3, 1)
	for i := range 20 {
		w.create(id.Topic(fmt.Sprint("t", i)), 1, nil)
	}
	sizes := w.sized(1000)
	for _, at := range w.userPartitions()[:4] {
		sizes[at] = PartitionUsage{Bytes: gib}
	}
	w.measureWith(nil, sizes)
	w.join(4, 0)
	w.round()
	for _, m := range w.planner.Preview(w.input()).Next {
		if m.Bytes >= gib {
			t.Errorf("a large replica moves: %+v", m)
		}
	}
}

func TestLeadersSpreadTrafficAndIgnoreNoise(t *testing.T) {
	for _, topics := range []int{1, 12} {
		r := rand.New(rand.NewPCG(1, 3))
		w := newRackedCluster(t, 3, 1)
		for i := range topics {
			w.create(id.Topic(fmt.Sprint("t", i)), int32(12/topics), nil)
		}
		w.settle()
		leader := func(at id.Partition) id.Node {
			a, _ := w.fold.State().Assignment(at)
			return a.Replicas[0].Node
		}
		busy := slices.DeleteFunc(w.userPartitions(), func(at id.Partition) bool { return leader(at) != 2 })
		sizes := w.sized(0)
		w.measureWith(nil, sizes)
		for round := range 100 {
			for _, at := range busy {
				sizes[at] = PartitionUsage{WriteRate: 8_500_000 + r.Int64N(3_000_000)}
			}
			if n := w.settle(); n > 0 && round > 0 {
				t.Fatalf("%d topics: noise changes %d leaders in round %d", topics, n, round)
			}
		}
		leaders := map[id.Node]int{}
		for _, at := range busy {
			leaders[leader(at)]++
		}
		if len(leaders) != 3 {
			t.Errorf("%d topics: the busy partitions are led by %v", topics, leaders)
		}
		w.checkSpread("with traffic")
	}
}
