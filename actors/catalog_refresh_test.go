package actors

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// behind returns a cluster of two whose second broker receives no catalog or leader updates until
// the test allows them, and a partition that was created on the first meanwhile.
func behind(t *testing.T) (*testCluster, *testBroker, id.Partition) {
	c := newCluster(t, 2, Limits{})
	c.hold = func(_, to id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return to == 2 && (kind == frameResponse && what == reqFetch || kind == frameLeaders || kind == frameLeaderChanges)
	}
	var got responses[error]
	var topic *catalog.Topic
	c.brokers[0].node.Router().CreateTopic(catalog.CreateTopic{Name: "orders", Partitions: 1, Placements: [][]id.Node{{1}}},
		func(t *catalog.Topic, err error) {
			topic = t
			got.take(err)
		})
	c.run()
	if err := got.only(t); err != nil {
		t.Fatal(err)
	}
	if c.brokers[1].node.Router().Catalog().Topic("orders") != nil {
		t.Fatal("the second broker knows the topic already")
	}
	return c, c.brokers[1], at(topic, 0)
}

// requestCount counts the requests of one kind that brokers send to others.
func (c *testCluster) requestCount(kind byte) *int {
	n := 0
	c.lose = func(_, _ id.Node, frame []byte) bool {
		if k, what := kindOf(frame); k == frameRequest && what == kind {
			n++
		}
		return false
	}
	return &n
}

func (b *testBroker) refresh() *responses[error] {
	a := &responses[error]{}
	b.node.Router().Refresh(a.take)
	return a
}

// Requests for a topic that this broker does not know yet wait for the catalog, and keep their
// order.
func TestUnknownUntilHeard(t *testing.T) {
	c, b, p := behind(t)
	before := c.requestCount(reqOffsets)
	var sent []*responses[partitions.ProduceAnswer]
	for _, v := range []string{"a", "b", "c"} {
		sent = append(sent, b.send(p, v))
		c.run()
	}
	refreshed := b.refresh()
	c.run()
	for i, a := range sent {
		if len(a.all) != 0 {
			t.Fatalf("produce %d, before this broker knows the topic: %+v", i, a.all)
		}
	}
	if len(refreshed.all) != 0 {
		t.Fatalf("refreshed while the catalog is behind: %v", refreshed.all)
	}
	c.releaseHeld()
	if err := refreshed.only(t); err != nil {
		t.Error(err)
	}
	if *before != 4 {
		t.Errorf("%d questions for 4 that came one after the other", *before)
	}
	for i, a := range sent {
		if got := a.only(t); got.Err != nil || got.Base != id.Offset(i) {
			t.Errorf("produce %d: %+v", i, got)
		}
	}
	if d := cmp.Diff([]string{"a", "b", "c"}, values(t, b.fetch(p, 0).Batches)); d != "" {
		t.Errorf("records (-want +got):\n%s", d)
	}
	if n := b.node.shared.leaders.route(p).order.inFlight.Load(); n != 0 {
		t.Errorf("%d produces are under way", n)
	}
}

// A produce does not overtake one that waits for the catalog, even if the leader is known by then.
func TestWaitingIsNotOvertaken(t *testing.T) {
	c, b, p := behind(t)
	first := b.send(p, "a")
	c.run()
	b.node.shared.leaders.learn(p, 1, 1)
	if a := b.send(p, "b").only(t); !errors.Is(a.Err, partitions.ErrNotReady) {
		t.Errorf("behind one that waits: %+v", a)
	}
	c.releaseHeld()
	if a := first.only(t); a.Err != nil || a.Base != 0 {
		t.Errorf("%+v", a)
	}
	if a := b.produce(p, "c"); a.Err != nil || a.Base != 1 {
		t.Errorf("afterwards: %+v", a)
	}
}

// A partition that the catalog does not have is unknown on every broker.
func TestReallyUnknown(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	topic := c.create(c.brokers[0], "orders", 1, c.brokers...)
	for _, p := range []id.Partition{{Topic: 99}, at(topic, 1), {Topic: topic.ID, Number: -1}} {
		for _, b := range c.brokers {
			if a := b.produce(p, "x"); !errors.Is(a.Err, partitions.ErrUnknownTopic) || errors.Is(a.Err, partitions.ErrNotReady) {
				t.Errorf("broker %d, %v: %v", b.id, p, a.Err)
			}
			if f := b.fetch(p, 0); !errors.Is(f.Err, partitions.ErrUnknownTopic) {
				t.Errorf("broker %d, %v: %v", b.id, p, f.Err)
			}
			if n := b.node.shared.leaders.route(p).order.inFlight.Load(); n != 0 {
				t.Errorf("%d produces are under way", n)
			}
		}
	}
}

// A broker that cannot reach the catalog's leader, or gets no updates from it, cannot conclude that
// a topic is unknown. It returns ErrNotReady, in time and exactly once.
func TestCatalogOutOfReach(t *testing.T) {
	for _, l := range []struct {
		name  string
		lose  func(kind, what byte) bool
		cut   bool
		limit time.Duration
	}{
		{"no link", nil, true, 0},
		{"the question is lost", func(kind, what byte) bool { return kind == frameRequest && what == reqOffsets }, false, DefaultLimits.ForwardWait},
		{"the answer is lost", func(kind, what byte) bool { return kind == frameResponse && what == reqOffsets }, false, DefaultLimits.ForwardWait},
		{"the news is lost", func(kind, what byte) bool { return kind == frameResponse && what == reqFetch }, false, DefaultLimits.ForwardWait},
	} {
		t.Run(l.name, func(t *testing.T) {
			c, b, p := behind(t)
			if l.lose != nil {
				c.lose = func(_, _ id.Node, frame []byte) bool { return l.lose(kindOf(frame)) }
			}
			if l.cut {
				c.split(c.brokers[0], b, true)
			}
			sent, refreshed := b.send(p, "x"), b.refresh()
			c.run()
			c.pass(l.limit / 2)
			late := b.refresh() // does not share their query
			c.pass(l.limit/2 + 100*time.Millisecond)
			if a := sent.only(t); !errors.Is(a.Err, partitions.ErrNotReady) || errors.Is(a.Err, partitions.ErrUnknownTopic) {
				t.Errorf("produce: %v", a.Err)
			}
			if err := refreshed.only(t); !errors.Is(err, partitions.ErrNotReady) {
				t.Errorf("refresh: %v", err)
			}
			c.pass(l.limit)
			if err := late.only(t); !errors.Is(err, partitions.ErrNotReady) {
				t.Errorf("a later one: %v", err)
			}
			if n := len(b.node.shared.leaders.routes); n > 0 && b.node.shared.leaders.route(p).order.inFlight.Load() != 0 {
				t.Error("the produce counts as under way")
			}
		})
	}
}

// Refreshes that arrive while a query is in flight share the next one, because its response may
// predate them.
func TestRefreshesShareQuestions(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	b, before := c.brokers[1], c.requestCount(reqOffsets)
	c.hold = only(frameResponse, reqOffsets, 1)
	all := []*responses[error]{b.refresh()}
	c.run()
	for range 50 {
		all = append(all, b.refresh())
	}
	c.run()
	if *before != 1 {
		t.Errorf("%d questions at a time", *before)
	}
	c.releaseHeld()
	for i, a := range all {
		if err := a.only(t); err != nil {
			t.Errorf("%d: %v", i, err)
		}
	}
	if *before != 2 {
		t.Errorf("asked %d times, want 2", *before)
	}
}

// A broker that stops, or whose catalog actor has failed, rejects each waiting refresh once.
func TestRefreshOfABrokerThatStops(t *testing.T) {
	for _, broken := range []bool{false, true} {
		c, b, p := behind(t)
		sent, refreshed := b.send(p, "x"), b.refresh()
		c.run()
		stopped := 0
		if broken {
			b.node.shared.send(b.node.catalog, settled{address: nil}) // no address: a bug
		} else {
			b.node.Stop(func() { stopped++ })
		}
		c.run()
		if err := refreshed.only(t); !errors.Is(err, partitions.ErrUnavailable) {
			t.Errorf("broken %v: %v", broken, err)
		}
		if a := sent.only(t); !errors.Is(a.Err, partitions.ErrUnavailable) {
			t.Errorf("broken %v: %v", broken, a.Err)
		}
		c.releaseHeld()
		c.pass(time.Minute)
		refreshed.only(t)
		if err := b.refresh().only(t); !errors.Is(err, partitions.ErrUnavailable) {
			t.Errorf("broken %v, later: %v", broken, err)
		}
	}
}

// A broker without peers completes a refresh at once.
func TestRefreshAlone(t *testing.T) {
	w := newWorld(t)
	got := &responses[error]{}
	w.node.Router().Refresh(got.take)
	if err := got.only(t); err != nil {
		t.Fatal(err)
	}
}
