package actors

import (
	"slices"
	"strings"
	"testing"
)

// Only as many partitions serve fetches from memory as Limits.CacheBytes allows. The others return
// the same records from their logs. Caches are dropped round-robin.
func TestCachesAreBoundedTogether(t *testing.T) {
	const partitions = 8
	value := strings.Repeat("v", 10_000)
	w := newWorld(t)
	w.disk.powerLoss()
	if err := w.boot(func(o *Options) { o.Limits.CacheBytes = 65_000 }); err != nil {
		t.Fatal(err)
	}
	topic := w.create("many", partitions)
	cold := func() (read []int32) {
		w.pass(tickTime)
		for n := range int32(partitions) {
			w.memory(topic, int(n)).onRead = func() error { read = append(read, n); return nil }
			if got := values(t, w.fetch(at(topic, n), 0).Batches); len(got) == 0 || got[0] != value {
				t.Fatalf("partition %d has not its record", n)
			}
		}
		return read
	}
	for n := range int32(partitions) {
		w.produce(at(topic, n), value)
	}
	for range 2 {
		if got := cold(); !slices.Equal(got, []int32{0, 1}) {
			t.Errorf("partitions %v read their logs, want 0 and 1", got)
		}
	}
	w.produce(at(topic, 0), value)
	if got := cold(); !slices.Equal(got, []int32{0, 1, 2}) {
		t.Errorf("after one more record partitions %v read their logs, want 0 to 2", got)
	}
}
