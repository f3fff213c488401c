package actors

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions/id"
)

// TestPlacesGoToTheMostUrgent checks that a prioritized partition goes first, and that each slot is
// released once.
func TestPlacesGoToTheMostUrgent(t *testing.T) {
	var given []string
	p := newSlots(1, nil, func(to *actor.PID, _ any) { given = append(given, to.Id) })
	names := []string{"0", "first", "second", "peers ask", "client asks", "leaves"}
	for r := 1; r < len(names); r++ {
		p.request(id.Replica(r), actor.NewPID("", names[r]), urgentNone)
	}
	p.prioritize(3, urgentPeers)
	p.prioritize(4, urgentPeers)
	p.prioritize(4, urgentClients)
	p.prioritize(4, urgentNone)
	p.release(5)
	for _, r := range []id.Replica{1, 1, 4, 3, 2} {
		p.release(r)
		p.release(r)
	}
	if want := []string{"first", "client asks", "peers ask", "second"}; !slices.Equal(given, want) {
		t.Errorf("places went to %q, want %q", given, want)
	}
	if p.free != 1 || len(p.known) != 0 || p.exhausted() {
		t.Errorf("at the end %d places are free, and %d partitions known", p.free, len(p.known))
	}
}

// TestFewerPlaces checks that shrinking revokes no slot, and that none is granted until enough are
// released.
func TestFewerPlaces(t *testing.T) {
	given := 0
	p := newSlots(3, nil, func(*actor.PID, any) { given++ })
	for r := range id.Replica(8) {
		p.request(r, actor.NewPID("", "one"), urgentNone)
	}
	p.resize(1)
	for r, want := range []int{3, 3, 4, 5} {
		p.release(id.Replica(r))
		if given != want {
			t.Errorf("%d had places after %d gave theirs back, want %d", given, r+1, want)
		}
	}
	p.resize(2)
	if given != 6 || p.free != 0 || !p.exhausted() {
		t.Errorf("%d had places and %d are free when there is one more, want 6 and 0", given, p.free)
	}
}

// TestFewOpenBesideWriters checks that few partitions open at once from a client's first write
// until some seconds after the last. Brokers' writes to the catalog do not count.
func TestFewOpenBesideWriters(t *testing.T) {
	w := newWorld(t)
	places := func(when string, want int) {
		t.Helper()
		w.pass(tickTime)
		if got := w.node.shared.openings.limit; got != want {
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
	if left, _ := n.Opening(); left != 0 || n.shared.openings.free != 2 {
		t.Errorf("at the end %d partitions open, and %d of 2 places are free", left, n.shared.openings.free)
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
					b.node.shared.openings.prioritize(at.Replica, urgentClients) // replicas on other brokers are ignored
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
			return left != 0 || b.node.shared.openings.free != 1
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
	w.node.Router().DeleteTopic(topic.ID, func(error) { deleted++ })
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
	if limit > maxErasures { // the other removals, and the catalog's write about the earlier ones
		t.Errorf("%d jobs waited on the pool behind a removal, want at most %d", limit, maxErasures)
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
	w.node.Router().DeleteTopic(many.ID, func(error) {})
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
	p := newWaves(3, w, func(*actor.PID, any) { given++ })
	has := func(when string, want int) {
		t.Helper()
		if given != want {
			t.Errorf("%s %d had slots, want %d", when, given, want)
		}
	}
	for r := range id.Replica(9) {
		p.request(r, actor.NewPID("", "one"), urgentNone)
	}
	has("at first", 1)
	p.release(0)
	has("after the first", 4)
	p.release(1)
	p.release(2)
	has("while one is left", 4)
	p.release(3)
	has("after the last", 7)
	p.pace(1)
	for r := range id.Replica(3) {
		p.release(4 + r)
	}
	has("beside a writer", 8)
	p.release(7)
	has("in the same second", 8)
	p.prioritize(8, urgentClients)
	p.request(20, actor.NewPID("", "asked for"), urgentClients)
	has("when a client waits", 9)
	p.release(8)
	has("when that is done", 10)
	p.release(20)
	p.request(21, actor.NewPID("", "late"), urgentNone)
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
		p := newWaves(64, w, func(*actor.PID, any) { given++ })
		p.pace(200)
		for r := range id.Replica(200) {
			p.request(r, actor.NewPID("", "one"), urgentNone)
		}
		for wave := range 10 {
			if size := int(given - done); wave > 1 && size != c.size {
				t.Errorf("waves take %v: wave %d has %d partitions, want %d", c.takes, wave, size, c.size)
			}
			w.pass(c.takes)
			for end := given; done < end; done++ {
				p.release(done)
			}
		}
	}
}
