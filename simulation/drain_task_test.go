package simulation

import (
	"slices"
	"testing"
)

func TestDecommissionsLeaveAKafkaListener(t *testing.T) {
	w := newWorld(Config{Seed: 1, Nodes: 3, Compaction: CompactionNever, calm: true})
	defer w.cluster.close()
	defer w.takeRandomness()()
	w.cluster.Start()
	if !w.reach("setup", w.cluster.Up) {
		t.Fatal(w.broken)
	}
	listens := func(b *Broker) bool { return b.listener().Port != 0 }
	third := w.cluster.brokers[2]
	if third.starts = 2; listens(third) {
		t.Fatal("the third broker's second instance has a listener")
	}
	for i := range 20 { // most machines return by themselves
		w.operator.left(&drainTask{node: w.cluster.brokers[i%2].identity})
		if !slices.ContainsFunc(w.cluster.present(), listens) {
			t.Fatalf("after %d decommissions, no broker has a Kafka listener", i+1)
		}
	}
}
