package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestTrimsTakeTurnsWhileProducersWrite(t *testing.T) {
	const count = 5 * checkpointsPerTick
	w := newWorld(t)
	topic := w.create("orders", count)
	for i := range int32(count) {
		for _, value := range []string{"a", "b", "c"} {
			w.produce(id.Partition{Topic: topic.ID, Number: i}, value)
		}
	}
	deleteBefore := func(start id.Offset) {
		for i := range int32(count) {
			w.deleteRecords(id.Partition{Topic: topic.ID, Number: i}, start)
		}
	}
	expectTrimmed := func(start id.Offset, want int) {
		t.Helper()
		got := 0
		for i := range int32(count) {
			if w.memory(topic, int(i)).base.NextOffset == start {
				got++
			}
		}
		if got != want {
			t.Fatalf("%d logs start at %d, want %d", got, start, want)
		}
	}
	w.pass(tickTime)
	deleteBefore(1)
	for want := checkpointsPerTick; want <= count; want += checkpointsPerTick {
		expectTrimmed(1, want)
		w.pass(tickTime)
	}
	w.pass(10 * time.Second)
	deleteBefore(2)
	expectTrimmed(2, count)
}

func TestCheckpointLimitsTheReplayOfARestart(t *testing.T) {
	w := newWorld(t)
	topic := w.create("orders", 1)
	p, saves := id.Partition{Topic: topic.ID}, 0
	w.memory(topic, 0).onSave = func() error { saves++; return nil }
	for _, want := range []int{0, 1, 1} {
		for range 5 {
			w.produce(p, strings.Repeat("x", 500_000))
		}
		if w.pass(2 * w.node.shared.limits.RestAfter); saves != want {
			t.Fatalf("%d checkpoints, want %d", saves, want)
		}
	}
}
