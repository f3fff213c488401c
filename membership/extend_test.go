package membership

import (
	"math/rand/v2"
	"slices"
	"testing"

	"troupe/partitions/id"
)

// loadsOf counts what each node holds.
func loadsOf(all []Assignment) func(id.Node) Load {
	loads := map[id.Node]Load{}
	for _, a := range all {
		for i, n := range a.Nodes {
			l := loads[n]
			l.Replicas++
			if i == 0 {
				l.Leaders++
			}
			loads[n] = l
		}
	}
	return func(n id.Node) Load { return loads[n] }
}

// drawTopic generates the partitions of a new topic.
func drawTopic(r *rand.Rand, topic id.TopicID) []Assignment {
	all, replicas := make([]Assignment, 1+r.IntN(12)), 1+2*r.IntN(3)
	for n := range all {
		all[n] = Assignment{Partition: id.Partition{Topic: topic, Number: int32(n)}, Replicas: replicas}
	}
	return all
}

// TestExtendingLeavesLittleToMove creates topics one after another. If all racks are alike, each
// site always has its even share, and Place would move almost nothing.
func TestExtendingLeavesLittleToMove(t *testing.T) {
	moves, placed := 0, 0
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 7))
		racks := int(seed % 3)
		sites := drawSites(r, (2+r.IntN(3))*max(racks, 1), racks)
		var all []Assignment
		for topic := range id.TopicID(20) {
			all = append(all, Extend(sites, loadsOf(all), drawTopic(r, topic))...)
			checkPlaced(t, sites, all)
			moves += moved(all, Place(sites, all))
			placed += len(all)
		}
		checkEven(t, sites, all)
	}
	if 200*moves > placed {
		t.Fatalf("Place would move %d replicas of %d partitions", moves, placed)
	}
}

// TestExtendingFillsNewSites: a new site gets new small topics until it holds as many as the others.
func TestExtendingFillsNewSites(t *testing.T) {
	sites := []Site{{Node: 1}, {Node: 2}, {Node: 3}, {Node: 4, Draining: true}}
	held := map[id.Node]Load{1: {Replicas: 5, Leaders: 5}, 2: {Replicas: 5, Leaders: 5}}
	got := map[id.Node]int{}
	topics := unplaced(8, 1)
	for i := range topics {
		topics[i].Partition = id.Partition{Topic: id.TopicID(i)}
	}
	for _, a := range Extend(sites, func(n id.Node) Load { return held[n] }, topics) {
		got[a.Nodes[0]]++
	}
	if got[3] != 6 || got[1] != 1 || got[2] != 1 {
		t.Fatalf("the new partitions are on %v", got)
	}
	if none := Extend(sites[3:], func(id.Node) Load { return Load{} }, unplaced(1, 3)); !slices.Equal(none[0].Nodes, nil) {
		t.Fatalf("a draining site got %v", none)
	}
}
