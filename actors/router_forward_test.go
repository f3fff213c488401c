package actors

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/id"
)

// mislead makes a broker believe that another one leads a partition.
func (b *testBroker) mislead(p id.Partition, other *testBroker) {
	_, term := leaderOf(b, p)
	b.node.shared.leaders.learn(p, term, other.id)
}

// A request that reaches a broker that does not lead is redirected to the leader, if no other is in
// flight.
func TestDetour(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers[1:]...), 0)
	near, leads := c.brokers[0], c.leader(p)
	wrong := c.brokers[1]
	if wrong == leads {
		wrong = c.brokers[2]
	}
	near.mislead(p, wrong)
	a := near.send(p, "a")
	c.run()
	if got := a.only(t); got.Err != nil || got.Base != 0 {
		t.Errorf("produce: %+v", got)
	}
	near.mislead(p, wrong)
	f := &responses[partitions.FetchAnswer]{}
	near.node.Router().Fetch(p, partitions.Fetch{MaxBytes: 1}, f.take)
	c.run()
	if got := f.only(t); got.Err != nil || len(got.Batches) != 1 {
		t.Errorf("fetch: %+v", got)
	}
	near.mislead(p, near) // it has no replica at all
	if got := near.produce(p, "b"); got.Err != nil {
		t.Errorf("produce: %+v", got)
	}
	if n := near.node.shared.leaders.route(p).order.inFlight.Load(); n != 0 {
		t.Errorf("%d produces are under way", n)
	}
}

// Redirects are limited if brokers name each other as the leader.
func TestDetoursEnd(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers[0]), 0)
	c.leader(p)
	_, term := leaderOf(c.brokers[0], p)
	for _, b := range c.brokers[1:] {
		b.node.shared.leaders.learn(p, term+1, 7-max(b.id, 3)) // 3 names 4 as the leader, and 4 names 3
	}
	requests := 0
	c.lose = func(_, _ id.Node, frame []byte) bool {
		if kind, what := kindOf(frame); kind == frameRequest && what == reqProduce {
			requests++
		}
		return false
	}
	a := c.brokers[1].send(p, "a")
	c.run()
	if got := a.only(t); !errors.Is(got.Err, partitions.ErrNotLeader) || requests != 1+maxRedirects {
		t.Errorf("asked %d times, then %+v", requests, got)
	}
}

// Produces keep their order: while one is in flight to a broker, none goes to another.
func TestOneRouteAtATime(t *testing.T) {
	c := newCluster(t, 4, Limits{})
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers[1:]...), 0)
	near, leads := c.brokers[0], c.leader(p)
	c.hold = only(frameRequest, reqProduce, 1)
	first := near.send(p, "first")
	c.run()
	second := leads
	for _, b := range c.brokers[1:] {
		if b != leads {
			second = b
		}
	}
	near.mislead(p, second)
	rejected := near.send(p, "second")
	if a := rejected.only(t); !errors.Is(a.Err, partitions.ErrNotReady) {
		t.Errorf("another way: %+v", a)
	}
	near.mislead(p, leads)
	same := near.send(p, "third")
	c.run()
	c.releaseHeld()
	if a := same.only(t); a.Err != nil {
		t.Errorf("the same way: %+v", a)
	}
	c.until("the first one is answered", func() bool { return len(first.all) == 1 })
	if n := near.node.shared.leaders.route(p).order.inFlight.Load(); n != 0 {
		t.Errorf("%d produces are under way", n)
	}
}

// A request that is canceled on its way to the leader does not wait there.
func TestGivenUpOnTheWay(t *testing.T) {
	for _, here := range []bool{false, true} {
		c, near, far, p := remote(t, Limits{})
		b := near
		if here {
			b = far
		}
		got := &responses[partitions.FetchAnswer]{}
		w := &routedRequest{router: b.node.router, partition: p}
		w.endWait()
		w.send(&fetchRequest{Fetch: partitions.Fetch{MaxBytes: 1, Until: c.in(time.Minute)}, done: got.take})
		c.run()
		if a := got.only(t); a.Err != nil || a.Batches != nil {
			t.Errorf("here %v: %+v", here, a)
		}
	}
}

// A partition without a quorum holds requests for as long as an election takes, and then rejects
// them.
func TestNoQuorum(t *testing.T) {
	c := newCluster(t, 3, Limits{RoundsEvery: time.Hour}) // the catalog stays where it is
	p := at(c.create(c.brokers[0], "orders", 1, c.brokers...), 0)
	c.leader(p)
	c.brokers[1].kill()
	c.brokers[2].kill()
	alone := c.brokers[0]
	alone.kill()
	alone.start()
	c.run()
	c.until("it knows the catalog", func() bool { return alone.node.Router().Catalog().Topic("orders") != nil })
	held := alone.send(p, "a")
	c.pass(2 * time.Second)
	if len(held.all) != 0 {
		t.Fatalf("while it opens: %+v", held.all)
	}
	c.pass(2 * time.Second)
	if a := held.only(t); !errors.Is(a.Err, partitions.ErrNotReady) {
		t.Errorf("held: %v", a.Err)
	}
	// It may have learned of the partition only after its wait for the catalog timed out. The
	// partition then opens now.
	c.pass(4 * time.Second)
	later := alone.send(p, "b")
	c.run()
	if a := later.only(t); !errors.Is(a.Err, partitions.ErrNotReady) && !errors.Is(a.Err, partitions.ErrNotLeader) {
		t.Errorf("later: %v", a.Err)
	}
	if len(alone.ready) != 1 || alone.ready[0] != nil {
		t.Errorf("the broker itself: %v", alone.ready)
	}
	c.brokers[1].start()
	c.leader(p)
	if a := alone.produce(p, "c"); a.Err != nil || a.Base != 0 {
		t.Errorf("with a quorum: %+v", a)
	}
}

// TestNobodyIsDescribed checks that the status of a partition without a reachable broker has a
// readable reason, without sentinel text, and no offsets.
func TestNobodyIsDescribed(t *testing.T) {
	got := &responses[partitions.Status]{}
	q := &describeRequest{partition: id.Partition{Topic: 17, Number: 3}, done: got.take}
	q.reject(fmt.Errorf("t17/3: broker x cannot be reached: %w", partitions.ErrNotReady))
	s := got.only(t)
	if s.Problem != "broker x cannot be reached" || s.Replica != 0 || s.LogStart != -1 || s.HighWatermark != -1 {
		t.Errorf("it is described as %+v", s)
	}
}

// A broker with an old catalog still announces that it leads, and would serve the request.
func TestPurgedTopicIsNotForwarded(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	near, far := c.brokers[0], c.brokers[1]
	p := at(c.create(near, "orders", 1, far), 0)
	c.leader(p)
	admin.New(near.node.Router()).DeleteTopic(p.Topic, func(error) {})
	c.until("the purge", func() bool { return near.node.Router().Catalog().StoredTopic(p.Topic) == nil })
	near.node.shared.leaders.learn(p, 100, far.id)
	c.lose = func(_, _ id.Node, frame []byte) bool {
		if kind, what := kindOf(frame); kind == frameRequest && what == reqProduce {
			t.Error("the request was forwarded")
		}
		return false
	}
	if got := near.produce(p, "a"); !errors.Is(got.Err, partitions.ErrUnknownTopic) {
		t.Errorf("produce: %+v", got)
	}
}
