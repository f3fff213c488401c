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

// What a queue has read beyond the limit goes in the same turn, and its workers still get every record.
func TestQueueCachesAreBoundedBetweenTicks(t *testing.T) {
	c := newQueueCluster(t, 1, func(o *Options) { o.Limits.CacheBytes = 10_000 })
	b, value := c.brokers[0], strings.Repeat("v", 10_000)
	q := c.newTestQueue(b)
	b.produce(q.p, value, value, value)
	for _, want := range []string{"0-0/1", "1-1/1", "2-2/1"} {
		got, _ := q.send(b, acquireRequest(1))
		c.run() // no time passes
		q.expect(got.only(t), want)
		if cached := b.node.shared.queueing.CachedBytes(); cached >= int64(len(value)) {
			t.Errorf("%d bytes are cached after the delivery of %s", cached, want)
		}
	}
}
