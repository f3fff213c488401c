package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/actors/internal/compacting"
	"troupe/partitions/catalog"
	"troupe/partitions/sizing"
)

var sixteenCores = sizing.For(sizing.Machine{Cores: 16, MemoryBytes: 32 << 30, Files: 1 << 17})

// slowUploads takes 2 s for each segment.
type slowUploads struct {
	Store
	clock                    Clock
	running, peak, completed int
}

func (s *slowUploads) Put(bucket, key string, data []byte, done func(error)) {
	if !strings.HasSuffix(key, ".segment") {
		s.Store.Put(bucket, key, data, done)
		return
	}
	s.running++
	s.peak = max(s.peak, s.running)
	s.clock.After(2*time.Second, func() {
		s.running--
		s.completed++
		s.Store.Put(bucket, key, data, done)
	})
}

func TestUploadsRunConcurrently(t *testing.T) {
	for want, sizes := range map[int]sizing.Sizes{2: sizing.For(sizing.Machine{}), 6: sixteenCores} {
		s := newSite(t, 1)
		s.crash()
		s.limits = s.limits.WithSizes(sizes)
		store, configure := &slowUploads{}, s.configure
		s.configure = func(b *testBroker, o *Options) {
			configure(b, o)
			store.Store, store.clock, o.Seams.Store = o.Seams.Store, b.instance, store
		}
		s.boot()
		topics := []*catalog.Topic{s.topic, s.createTiered("payments")}
		s.settle()
		for _, topic := range topics {
			for i := range int32(3) {
				s.wantError(s.leader(at(topic, i)).produce(at(topic, i), "value").Err, "")
			}
		}
		if s.settle(); store.peak != want || store.completed != 6 {
			t.Errorf("%d of %d uploads at once, want %d of 6", store.peak, store.completed, want)
		}
	}
}

func TestCompactionsRunConcurrentlyIfTheyFit(t *testing.T) {
	const count = 6
	c := newCompactingCluster(t)
	b := c.followers()[0]
	b.kill()
	c.limits = c.limits.WithSizes(sixteenCores)
	c.limits.SmallPartitionBytes = 1
	b.start()
	c.pass(time.Second)
	topic, s := c.createPinned("large", count, b), b.node.shared
	c.alter(topic.ID, "cleanup.policy", "compact")
	c.pass(12 * time.Second) // until the clocks are compared
	each := func(do func()) {
		for i := range int32(count) {
			c.p = at(topic, i)
			do()
		}
	}
	for _, want := range []int64{count, 2, 1} {
		each(func() { c.put(0, 100, "value") })
		// The space is a little short for one more pass.
		b.disk.space.Free = s.compactions.Floor() + (want*compacting.ConcurrentSpaceFactor+3)*c.log(b).Size().Bytes
		c.pass(2 * time.Second)
		c.pools[b].stalled = true
		each(func() { c.force(b) })
		c.pass(2 * time.Second)
		if got := len(c.pools[b].held); got != int(want) {
			t.Fatalf("%d jobs at once, want %d", got, want)
		}
		s.compactions.CountAppended(1)
		s.compactions.Tick()
		if got := s.compactions.Pause(s.limits.CompactionBytes, 0).Round(time.Millisecond); got.Seconds() != float64(want) {
			t.Errorf("each of %d passes pauses for %v after a second's worth of I/O", want, got)
		}
		c.pools[b].release()
		each(func() {
			c.until("compacted", func() bool { return c.local(b).Compaction.End == c.local(b).HighWatermark })
		})
		c.pass(2 * time.Second)
	}
}
