package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/actors/admin"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/slots"
	"troupe/partitions/id"
)

// TestFewOpenBesideWriters checks that few partitions open at once from a client's first write
// until some seconds after the last. Brokers' writes to the catalog do not count.
func TestFewOpenBesideWriters(t *testing.T) {
	w := newWorld(t)
	places := func(when string, want int) {
		t.Helper()
		w.pass(tickTime)
		if got := w.node.shared.openings.Size(); got != want {
			t.Errorf("%s: %d partitions open at one time, want %d", when, got, want)
		}
	}
	topic := w.create("small", 1)
	places("a topic was created", DefaultLimits.Openings)
	w.produce(id.Partition{Topic: topic.ID}, "a")
	places("somebody writes", DefaultLimits.OpeningsBeside)
	w.pass(10 * time.Second)
	places("nobody writes any more", DefaultLimits.Openings)
}

// A broker with more partitions than opening slots becomes ready before they are open, and next
// opens the one that a client waits for.
func TestAskedPartitionOpensFirst(t *testing.T) {
	w := newWorld(t)
	topic := w.create("many", 9)
	w.disk.powerLoss()
	var opened []int32
	w.disk.onOpen = func(r id.Replica) error {
		if p := w.disk.replicas[r].partition; p.Topic == topic.ID {
			opened = append(opened, p.Number)
		}
		return nil
	}
	w.actors, w.jobs, w.timers = nil, nil, nil
	ready := 0
	n, err := NewNode(Options{
		Seams:   Seams{Clock: w, Disk: w.disk, Pool: w, Dispatcher: w},
		Cluster: 0xc, Node: 7, Gateway: "127.0.0.1:9642", Version: "test", Check: true, Limits: Limits{Openings: 2},
	})
	if err != nil {
		t.Fatal(err)
	}
	w.node = n
	if err := n.Start(func(err error) { ready++ }); err != nil {
		t.Fatal(err)
	}
	for known := false; !known; known = n.Router().Catalog().Topics.At(topic.ID) != nil {
		w.step()
	}
	w.holding = true
	w.pass(readyTime)
	if left, of := n.Opening(); ready != 1 || left != 9 || of != 10 {
		t.Fatalf("ready %d times with %d of %d partitions to open, want once with 9 of 10", ready, left, of)
	}
	resp := w.send(id.Partition{Topic: topic.ID, Number: 7}, "a")
	w.run()
	w.holding = false
	w.run()
	if len(opened) != 9 || opened[2] != 7 {
		t.Errorf("opened in the order %v, want 7 right behind the two that had begun", opened)
	}
	if a := resp.only(t); a.Err != nil {
		t.Errorf("the record that waited: %v", a.Err)
	}
	if left, _ := n.Opening(); left != 0 || n.shared.openings.Used() || n.shared.openings.Size() != 2 {
		t.Errorf("at the end %d partitions open, or not both slots are free", left)
	}
}

// Brokers that open one partition at a time, each in a different order, still elect a leader for
// every partition.
func TestReplicasDoNotWaitForEachOthersPlaces(t *testing.T) {
	c := newCluster(t, 3, Limits{Openings: 1, OpeningTicks: 1 << 20})
	topic := c.create(c.brokers[0], "many", 6, c.brokers...)
	for _, b := range c.brokers {
		b.kill()
	}
	for i, b := range c.brokers {
		b.disk.onOpen = func(r id.Replica) error {
			if b.disk.replicas[r].partition.Topic == topic.ID { // all are queued, so each broker can prefer a different one
				for _, at := range topic.Partitions[i+2].Replicas {
					b.node.shared.openings.Prioritize(at.Replica, slots.UrgentClients) // replicas on other brokers are ignored
				}
			}
			return nil
		}
		b.start()
	}
	for n := range topic.Partitions {
		c.leader(id.Partition{Topic: topic.ID, Number: int32(n)})
	}
	c.until("every replica opened", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool {
			left, _ := b.node.Opening()
			return left != 0 || b.node.shared.openings.Used()
		})
	})
}

// If a broker stops while a deleted topic's partitions wait for removal slots, its next start
// removes them.
func TestStopDoesNotWaitForRemovals(t *testing.T) {
	w := newWorld(t)
	topic := w.create("many", 2*maxErasures)
	w.disk.onRemove = func(id.Replica) error { w.holding = true; return nil }
	deleted := 0
	admin.New(w.node.Router()).DeleteTopic(topic.ID, func(error) { deleted++ })
	w.run()
	stopped := 0
	w.node.Stop(func() { stopped++ })
	w.run()
	w.disk.onRemove, w.holding = nil, false
	w.run()
	// The first one, and the two that held slots.
	if removed := len(w.disk.removed); deleted != 1 || stopped != 1 || removed == 0 || removed > 3 {
		t.Fatalf("deleted %d times, stopped %d times, with %d replicas removed", deleted, stopped, removed)
	}
	limit := 0
	w.disk.onRemove = func(id.Replica) error { limit = max(limit, len(w.jobs)); return nil }
	if err := w.boot(nil); err != nil {
		t.Fatal(err)
	}
	if limit > maxErasures+1 { // the other removals, the catalog's write about the earlier ones, and the register's compaction
		t.Errorf("%d jobs waited on the pool behind a removal, want at most %d", limit, maxErasures+1)
	}
	for r, p := range w.disk.Held() {
		if p.Topic == topic.ID {
			t.Errorf("replica %d of the deleted topic is there after the next start", r)
		}
	}
}

// TestFewAreRemovedBesideWriters checks that a deleted topic's files are removed gradually while
// producers write, and at once otherwise.
func TestFewAreRemovedBesideWriters(t *testing.T) {
	const partitions = 100
	w := newWorld(t)
	written, many := w.create("written", 1), w.create("many", partitions)
	write := func() {
		t.Helper()
		if a := w.produce(at(written, 0), "a"); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	write()
	w.pass(tickTime)
	admin.New(w.node.Router()).DeleteTopic(many.ID, func(error) {})
	w.run()
	version, each := w.node.Router().Catalog().Version, DefaultLimits.RemovalsASecond/int(time.Second/tickTime)
	for range 3 {
		write()
		before := len(w.disk.removed)
		w.pass(tickTime)
		if n := len(w.disk.removed) - before; n != each {
			t.Errorf("%d partitions removed in a tick, want %d", n, each)
		}
	}
	w.pass(time.Minute)
	if s := w.node.Router().Catalog(); len(s.Doomed) > 0 || s.Version-version > 3 {
		t.Errorf("%d replicas are still doomed after %d commands, want none after at most 3", len(s.Doomed), s.Version-version)
	}
	if n := len(w.disk.removed); n != partitions {
		t.Errorf("%d partitions removed in the end, want %d", n, partitions)
	}
}

// A broker without a quorum is ready after one wait, for the catalog's partition. It does not wait
// again for each other partition.
func TestReadyWithoutQuorum(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	c.create(c.brokers[0], "t", 4, c.brokers...)
	c.pass(5 * time.Second)
	for _, b := range c.brokers {
		b.kill()
	}
	c.brokers[1].start()
	c.pass(tickTime*time.Duration(DefaultLimits.OpeningTicks+5) + readyTime)
	if ready := c.brokers[1].ready; len(ready) != 1 || ready[0] != nil {
		t.Errorf("it is not ready: %v", ready)
	}
}

// Waiting partitions get their slots together once all earlier ones are released. With pacing, they
// also wait until they are due.
func TestBirthsComeInWaves(t *testing.T) {
	given := 0
	w := newWorld(t)
	p := slots.NewWaves(3, w, func(*actor.PID, any) { given++ })
	has := func(when string, want int) {
		t.Helper()
		if given != want {
			t.Errorf("%s %d had slots, want %d", when, given, want)
		}
	}
	for r := range id.Replica(9) {
		p.Request(r, actor.NewPID("", "one"), slots.UrgentNone)
	}
	has("at first", 1)
	p.Release(0)
	has("after the first", 4)
	p.Release(1)
	p.Release(2)
	has("while one is left", 4)
	p.Release(3)
	has("after the last", 7)
	p.Pace(1)
	for r := range id.Replica(3) {
		p.Release(4 + r)
	}
	has("beside a writer", 8)
	p.Release(7)
	has("in the same second", 8)
	p.Prioritize(8, slots.UrgentClients)
	p.Request(20, actor.NewPID("", "asked for"), slots.UrgentClients)
	has("when a client waits", 9)
	p.Release(8)
	has("when that is done", 10)
	p.Release(20)
	p.Request(21, actor.NewPID("", "late"), slots.UrgentNone)
	has("as long as nobody asks", 10)
	w.pass(time.Second)
	has("a second later", 11)
}

// With pacing, a fast disk gets one partition at a time, and a slow one as many as keep up the
// rate.
func TestPacedWavesAreAsSmallAsTheDiskAllows(t *testing.T) {
	for _, c := range []struct {
		takes time.Duration // per wave
		size  int
	}{{5 * time.Millisecond, 1}, {40 * time.Millisecond, 8}, {time.Second, 11}} {
		w := newWorld(t)
		var given, done id.Replica
		p := slots.NewWaves(64, w, func(*actor.PID, any) { given++ })
		p.Pace(200)
		for r := range id.Replica(200) {
			p.Request(r, actor.NewPID("", "one"), slots.UrgentNone)
		}
		for wave := range 10 {
			if size := int(given - done); wave > 1 && size != c.size {
				t.Errorf("waves take %v: wave %d has %d partitions, want %d", c.takes, wave, size, c.size)
			}
			w.pass(c.takes)
			for end := given; done < end; done++ {
				p.Release(done)
			}
		}
	}
}
