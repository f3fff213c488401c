package planner

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A broker with a full disk gets no replicas, whatever else moves. It gets its share once it has
// free space.
func TestFullDisksAreGivenNothing(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.create("t", 12, map[string]string{"replicas": "3"})
	w.settle()
	w.disks[5] = DiskFull{FullFor: time.Second}
	w.disks[1] = DiskFull{FullFor: time.Second}
	before, _ := w.holds()
	w.bringUp(5)
	w.settle()
	w.create("new", 8, map[string]string{"replicas": "3"})
	if r := w.apply(catalog.Drain{Node: 2, On: true}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.settle()
	after, _ := w.holds()
	if after[5] != 0 || after[1] > before[1] {
		t.Errorf("with 1 and 5 full, brokers held %v, and hold %v", before, after)
	}
	clear(w.disks)
	w.settle()
	after, _ = w.holds()
	if after[2] != 0 || after[5] < 14 { // a replica of the catalog counts for its share, too
		t.Errorf("with room everywhere and 2 drained, brokers hold %v", after)
	}
}

// A drain that avoids missing brokers also avoids full disks.
func TestDrainPassesByFullDisks(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 6)
	w.settle()
	w.create("t", 12, nil)
	w.settle()
	before, _ := w.holds()
	for _, c := range []catalog.Command{catalog.Enlist{Node: 5, Level: catalog.NewestLevel}, catalog.Drain{Node: 6, On: true}} {
		if r := w.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	w.takeDown(5)
	w.disks[4] = DiskFull{FullFor: time.Second}
	for range 40 {
		w.round()
		w.arrive()
	}
	if after, _ := w.holds(); after[6] != 0 || after[4] > before[4] {
		t.Errorf("with 4 full and 5 away, brokers held %v, and hold %v", before, after)
	}
}

// A new topic avoids full disks, unless there are too few other brokers.
func TestNewTopicPassesByFullDisks(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4)
	w.settle()
	w.disks[2] = DiskFull{}
	for _, replicas := range []string{"1", "3"} {
		c := catalog.CreateTopic{Name: "t", Partitions: 8, Settings: map[string]string{"replicas": replicas}}
		places, err := w.input().PlaceTopic(c)
		if err != nil || slices.ContainsFunc(places, func(nodes []id.Node) bool { return slices.Contains(nodes, 2) }) {
			t.Errorf("%s replicas are placed on %v: %v", replicas, places, err)
		}
	}
	w.disks[3] = DiskFull{}
	places, err := w.input().PlaceTopic(catalog.CreateTopic{Name: "t", Partitions: 1, Settings: map[string]string{"replicas": "3"}})
	if err != nil || len(places[0]) != 3 {
		t.Errorf("with two of four full, three replicas are placed on %v: %v", places, err)
	}
}

// Brief free space does not reset the time for which a disk is full, but lasting free space does.
func TestFullnessOutlastsAMoment(t *testing.T) {
	d := DiskFull{}
	for i, step := range []struct {
		full         bool
		lasts, since time.Duration
	}{{true, 1, 0}, {true, 2, 0}, {false, 2, 1}, {true, 3, 0}, {false, 3, 1}, {false, 3, 2}, {false, 3, 3}, {true, 1, 0}} {
		d = d.After(1, step.full, 3)
		if d != (DiskFull{FullFor: step.lasts, RoomFor: step.since}) {
			t.Fatalf("step %d: %+v, want %+v", i, d, step)
		}
	}
}

func TestBriefStallDoesNotStopAJoin(t *testing.T) {
	for stall, want := range map[time.Duration]int{time.Second: 9, time.Minute: 0} {
		w := newRackedCluster(t, 3, 1)
		w.create("t", 12, nil)
		w.measureWith(map[id.Node]int64{4: 100 * gib}, w.sized(gib))
		w.disks[4] = DiskFull{FullFor: stall, RoomFor: briefStall}
		w.join(4, 0)
		w.settle()
		if replicas, _ := w.holds(); replicas[4] != want {
			t.Errorf("after a stall of %v, the new broker gets %d replicas, want %d", stall, replicas[4], want)
		}
	}
}
