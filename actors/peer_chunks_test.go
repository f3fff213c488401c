package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// largeValue makes a batch that does not fit into one frame.
var largeValue = strings.Repeat("x", 12<<20)

// largeBatchCluster returns three brokers, the leader first, with a partition for large batches.
func largeBatchCluster(t *testing.T, limits Limits) (*testCluster, id.Partition, []*testBroker) {
	t.Helper()
	c := newMixedCluster(t, limits, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	topic := c.create(c.brokers[0], "orders", 1, c.brokers...)
	altered := &responses[error]{}
	c.brokers[0].node.Router().AlterTopic(
		catalog.AlterTopic{Topic: topic.ID, Set: map[string]string{"max.message.bytes": "32MiB"}},
		func(_ *catalog.Topic, err error) { altered.take(err) })
	c.pass(time.Second)
	if err := altered.only(t); err != nil {
		t.Fatal(err)
	}
	p := at(topic, 0)
	leader := c.leader(p)
	return c, p, []*testBroker{leader, c.brokers[leader.id%3], c.brokers[(leader.id+1)%3]}
}

// slowLinks makes every link carry a fixed number of bytes per tick, from a send queue.
type slowLinks struct {
	c         *testCluster
	tickBytes int
	frames    []slowFrame // parallel to c.held
	credit    map[[2]id.Node]int
	chunked   map[[2]id.Node]int // bytes of chunks sent
	maxQueued int
}

type slowFrame struct {
	link [2]id.Node
	size int
}

func newSlowLinks(c *testCluster, tickBytes int) *slowLinks {
	s := &slowLinks{c: c, tickBytes: tickBytes, credit: map[[2]id.Node]int{}, chunked: map[[2]id.Node]int{}}
	c.queued = map[[2]id.Node]int{}
	c.hold = func(from, to id.Node, frame []byte) bool {
		link := [2]id.Node{from, to}
		s.frames = append(s.frames, slowFrame{link, len(frame)})
		c.queued[link] += len(frame)
		s.maxQueued = max(s.maxQueued, c.queued[link])
		if kind, _ := kindOf(frame); kind == frameChunk {
			s.chunked[link] += len(frame)
		}
		return true
	}
	return s
}

// until runs the cluster tick by tick until done returns true.
func (s *slowLinks) until(what string, done func() bool) {
	s.c.t.Helper()
	s.c.until(what, func() bool {
		for link, queued := range s.c.queued {
			s.credit[link] = min(s.credit[link]+s.tickBytes, queued)
		}
		frames, held, blocked := s.frames, s.c.held, map[[2]id.Node]bool{}
		s.frames, s.c.held = nil, nil
		for i, f := range frames {
			blocked[f.link] = blocked[f.link] || s.credit[f.link] < f.size
			if blocked[f.link] {
				s.frames, s.c.held = append(s.frames, f), append(s.c.held, held[i])
				continue
			}
			s.credit[f.link] -= f.size
			s.c.queued[f.link] -= f.size
			s.c.actors = append(s.c.actors, held[i])
		}
		return done()
	})
}

// Over slow links a large batch is forwarded and replicated once, later batches stay behind it,
// other requests pass it, and the leader keeps its term.
func TestLargeBatchKeepsOrder(t *testing.T) {
	c, p, brokers := largeBatchCluster(t, Limits{})
	leader, near := brokers[0], brokers[1]
	_, term := leaderOf(near, p)
	links := newSlowLinks(c, 1<<20)
	sent := []*responses[partitions.ProduceAnswer]{near.send(p, "a"), near.send(p, largeValue), near.send(p, "b")}
	listed := &responses[partitions.OffsetAnswer]{}
	near.node.Router().ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetEarliest}, listed.take)
	links.until("listed", func() bool { return len(listed.all) > 0 })
	if err := listed.only(t).Err; err != nil || links.chunked[[2]id.Node{leader.id, near.id}] > 0 {
		t.Errorf("a small request did not pass the large one: %v", err)
	}
	links.until("acknowledged", func() bool { return len(sent[2].all) > 0 })
	for i, a := range sent {
		if got := a.only(t); got.Err != nil || got.Base != id.Offset(i) || got.Term != term {
			t.Errorf("batch %d: offset %d in term %d, %v", i, got.Base, got.Term, got.Err)
		}
	}
	for link, n := range links.chunked {
		if n > len(largeValue)+frameOverheadBytes {
			t.Errorf("link %v carried %d bytes of chunks for one batch of %d", link, n, len(largeValue))
		}
	}
	if links.maxQueued > chunkWindow+2*chunkBytes {
		t.Errorf("a link queued %d bytes", links.maxQueued)
	}
}

// A follower that was down gets a large batch although raft repeats it with every heartbeat, and
// serves it when it leads.
func TestLargeBatchCatchUp(t *testing.T) {
	c, p, brokers := largeBatchCluster(t, Limits{})
	leader, late := brokers[0], brokers[2]
	late.kill()
	for _, value := range []string{largeValue, "after"} {
		if a := leader.produce(p, value); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	late.start()
	links := newSlowLinks(c, 1<<20)
	links.until("caught up", func() bool { return len(late.memoryOf(p).entries) == len(leader.memoryOf(p).entries) })
	for range 40 {
		links.until("a tick later", func() bool { return true })
		c.pass(tickTime)
	}
	if n := links.chunked[[2]id.Node{leader.id, late.id}]; n > 2*(len(largeValue)+frameOverheadBytes) {
		t.Errorf("%d bytes of chunks for one batch of %d", n, len(largeValue))
	}
	c.releaseHeld()
	clear(c.queued)
	if got := late.everything(p); !slices.Equal(got, []string{largeValue, "after"}) {
		t.Errorf("read %d records", len(got))
	}
}

// A forwarded fetch does not time out while its response is still arriving.
func TestLargeBatchFetchOverSlowLink(t *testing.T) {
	c, p, brokers := largeBatchCluster(t, Limits{ReadWait: 300 * time.Millisecond})
	if a := brokers[0].produce(p, largeValue); a.Err != nil {
		t.Fatal(a.Err)
	}
	c.pass(time.Second)
	links := newSlowLinks(c, 1<<20)
	got := &responses[partitions.FetchAnswer]{}
	brokers[1].node.Router().Fetch(p, partitions.Fetch{MaxBytes: 1}, got.take)
	links.until("fetched", func() bool { return len(got.all) > 0 })
	if a := got.only(t); a.Err != nil || !slices.Equal(values(t, a.Batches), []string{largeValue}) {
		t.Errorf("%d batches, %v", len(a.Batches), a.Err)
	}
}

// If the link ends while a large batch is being sent, that batch and those behind it fail as
// definitely not written.
func TestLargeBatchEndsWithItsLink(t *testing.T) {
	c, p, brokers := largeBatchCluster(t, Limits{})
	leader, near := brokers[0], brokers[1]
	sent := []*responses[partitions.ProduceAnswer]{near.send(p, largeValue), near.send(p, "behind")}
	c.run()
	c.split(near, leader, true)
	c.run()
	for i, a := range sent {
		if err := a.only(t).Err; !errors.Is(err, partitions.ErrNotReady) || errors.Is(err, partitions.ErrOutcomeUnknown) {
			t.Errorf("batch %d: %v", i, err)
		}
	}
	c.split(near, leader, false)
	c.leader(p)
	if a := near.produce(p, largeValue); a.Err != nil || a.Base != 0 {
		t.Errorf("retry: offset %d, %v", a.Base, a.Err)
	}
}

// A damaged large batch is repaired from a peer.
func TestLargeBatchIsRepaired(t *testing.T) {
	c, p, brokers := largeBatchCluster(t, Limits{})
	for _, value := range []string{largeValue, "after"} {
		if a := brokers[0].produce(p, value); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	c.pass(time.Second)
	victim := brokers[2]
	m := victim.memoryOf(p)
	victim.kill()
	m.damage = &partitions.Damage{Kind: partitions.DamageHole, Index: m.corruptBatches(0, 1)[0], Reason: "a flipped bit"}
	victim.start()
	c.awaitRepair(victim, p, m.replica)
}
