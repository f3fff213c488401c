package planner

import (
	"math/rand/v2"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestRoomToDrain(t *testing.T) {
	for name, c := range map[string]struct {
		disk    int64 // 120 GiB of replicas are on five brokers
		prepare func(*modelCluster)
		fits    bool
	}{
		"enough":        {40, func(*modelCluster) {}, true},
		"too little":    {30, func(*modelCluster) {}, false},
		"another drain": {40, func(w *modelCluster) { w.must(catalog.Drain{Node: 4, On: true}) }, false},
		"a dead broker": {40, func(w *modelCluster) { w.kill(4) }, false},
		"one is down":   {30, func(w *modelCluster) { w.takeDown(4) }, false},
		"a stall":       {40, func(w *modelCluster) { w.disks[3], w.disks[4] = DiskFull{}, DiskFull{} }, true},
		"a deleted topic": {30, func(w *modelCluster) {
			w.must(catalog.KeepDeletedTopics{})
			w.must(catalog.HideTopic{Topic: catalog.FirstUserTopic})
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRackedCluster(t, 5, 1)
			w.create("a", 20, nil)
			w.create("b", 20, nil)
			size := c.disk * gib
			w.measureWith(map[id.Node]int64{1: size, 2: size, 3: size, 4: size, 5: size}, w.sized(gib))
			c.prepare(w)
			if got := w.planner.RoomToDrain(w.input(), 5); (got.Unplaced == 0) != c.fits {
				t.Errorf("%+v", got)
			} else if name == "too little" && got != (DrainRoom{Held: 24 * gib, Room: 18 * gib, Unplaced: 8 * gib}) {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestRoomToDrainPredictsTheDrain(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 3))
		w := newRackedCluster(t, 4, 1)
		w.create("a", 24, nil)
		disks := map[id.Node]int64{}
		for n := range id.Node(4) {
			disks[n+1] = (23 + r.Int64N(12)) * gib
		}
		w.measureWith(disks, w.sized(gib))
		room := w.planner.RoomToDrain(w.input(), 4)
		w.must(catalog.Drain{Node: 4, On: true})
		w.settle()
		if left, _ := w.holds(); int64(left[4])*gib != room.Unplaced {
			t.Errorf("seed %d: %d replicas are left after %+v", seed, left[4], room)
		}
		outcomes[room.Unplaced == 0]++
	}
	if len(outcomes) != 2 {
		t.Errorf("outcomes: %v", outcomes)
	}
}
