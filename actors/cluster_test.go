package actors

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// testCluster runs several brokers deterministically on the test's goroutine, over links that drop
// and delay the frames that a test chooses.
type testCluster struct {
	*testWorld
	brokers []*testBroker
	cut     map[[2]id.Node]bool // links that do not exist, by direction
	// lose and hold, if set, are called for every frame. If lose returns true, the frame is dropped
	// silently. If hold does, the frame waits for releaseHeld.
	lose, hold func(from, to id.Node, frame []byte) bool
	held       []func()
	queued     map[[2]id.Node]int // bytes in the send queues of slow links
	delay      time.Duration
	late       bool // gossip has not yet noticed which brokers are down
	frames     int
	limits     Limits
	configure  func(*testBroker, *Options) // called before each start, if set
}

// testBroker is one data directory, across restarts.
type testBroker struct {
	cluster      *testCluster
	id           id.Node
	disk         *memoryDisk
	incarnations uint64
	skew         id.Timestamp  // of its wall clock
	instance     *testInstance // nil while it is down
	// View formats these only once, because every tick calls it.
	gatewayAddress, peerAddress string
	// program is the highest feature level that the broker's version supports. With 0 it supports
	// the newest, and advertises catalog.MinLevel, at which the cluster then stays.
	program id.Level
	holds   bool // cluster.hold_feature_level
	kafka   catalog.Listener
	node    *Node
	ready   []error
}

// testInstance is the environment of one run of a broker. Once it has ended, none of its work runs.
type testInstance struct {
	*testBroker
	over bool
}

func (l *testInstance) Now() partitions.Moment {
	now := l.cluster.Now()
	now.Time += l.skew
	return now
}

func (l *testInstance) After(d time.Duration, f func()) func() {
	return l.cluster.After(d, func() { l.ifAlive(f) })
}

func (l *testInstance) ifAlive(f func()) {
	if !l.over {
		f()
	}
}

func (l *testInstance) Run(kind Work, job func()) { l.cluster.Run(kind, func() { l.ifAlive(job) }) }

func (l *testInstance) Schedule(f func()) { l.cluster.Schedule(func() { l.ifAlive(f) }) }

func (l *testInstance) Throughput() int { return 1 << 30 }

// Send delivers a copy and corrupts the original, to catch any use of a frame after it was sent.
func (l *testInstance) Send(to id.Node, frame []byte) bool {
	c, from := l.cluster, l.id
	if len(frame) > MaxFrameBytes {
		c.t.Errorf("a frame of %d bytes", len(frame))
	}
	other := c.broker(to)
	if other == nil || other.instance == nil || c.cut[[2]id.Node{from, to}] {
		return false
	}
	copied := slices.Clone(frame)
	for i := range frame {
		frame[i] = 0xEE
	}
	c.frames++
	if c.lose != nil && c.lose(from, to, copied) {
		return true
	}
	instance := other.instance
	deliver := func() { instance.ifAlive(func() { other.node.Receive(from, copied) }) }
	switch {
	case c.hold != nil && c.hold(from, to, copied):
		c.held = append(c.held, deliver)
	case c.delay > 0:
		c.After(c.delay, deliver)
	default:
		c.actors = append(c.actors, deliver)
	}
	return true
}

// Queued implements QueuedPeers.
func (l *testInstance) Queued(to id.Node) int { return l.cluster.queued[[2]id.Node{l.id, to}] }

// View implements membership.Feed. All brokers share one view.
func (c *testCluster) View() *membership.View {
	all := make([]membership.Member, 0, len(c.brokers))
	for _, b := range c.brokers {
		if b.peerAddress == "" {
			b.gatewayAddress, b.peerAddress = fmt.Sprintf("broker-%d:1", b.id), fmt.Sprintf("broker-%d:2", b.id)
		}
		all = append(all, membership.Member{
			Node: b.id, Incarnation: b.incarnations, Gateway: b.gatewayAddress, Peer: b.peerAddress,
			Alive: b.instance != nil || c.late, Catalog: b.id == c.brokers[0].id,
			Level: cmp.Or(b.program, catalog.MinLevel), HoldsLevel: b.holds,
		})
	}
	return membership.NewView(1, all)
}

// newCluster starts brokers 1 to n; the first holds the catalog.
func newCluster(t *testing.T, n int, limits Limits) *testCluster {
	return newMixedCluster(t, limits, make([]id.Level, n)...)
}

// newMixedCluster starts brokers whose versions support these feature levels.
func newMixedCluster(t *testing.T, limits Limits, programs ...id.Level) *testCluster {
	c := newStoppedCluster(t, limits, programs...)
	c.startAll()
	return c
}

func newStoppedCluster(t *testing.T, limits Limits, programs ...id.Level) *testCluster {
	w := &testWorld{t: t, now: 1_000_000}
	c := &testCluster{testWorld: w, cut: map[[2]id.Node]bool{}, limits: limits}
	for i, program := range programs {
		c.brokers = append(c.brokers, &testBroker{cluster: c, id: id.Node(i + 1), disk: newMemoryDisk(), program: program})
	}
	return c
}

func (c *testCluster) startAll() {
	for _, b := range c.brokers {
		b.start()
	}
	c.run()
	c.pass(time.Second)
	for _, b := range c.brokers {
		if len(b.ready) != 1 || b.ready[0] != nil {
			c.t.Fatalf("broker %d: started %v, problems %q", b.id, b.ready, b.node.Problems())
		}
	}
}

func (c *testCluster) broker(node id.Node) *testBroker {
	for _, b := range c.brokers {
		if b.id == node {
			return b
		}
	}
	return nil
}

func (b *testBroker) start() {
	b.incarnations++
	b.instance, b.ready = &testInstance{testBroker: b}, nil
	o := Options{
		Seams:   Seams{Clock: b.instance, Disk: b.disk, Pool: b.instance, Dispatcher: b.instance, Peers: b.instance},
		Cluster: 0xc, Node: b.id, Incarnation: b.incarnations, Members: b.cluster, Bootstrap: b.id == 1, Check: true, Limits: b.cluster.limits, Knows: b.program,
		Kafka: b.kafka,
	}
	if b.cluster.configure != nil {
		b.cluster.configure(b, &o)
	}
	n, err := NewNode(o)
	if err != nil {
		b.cluster.t.Fatal(err)
	}
	b.node = n
	for _, other := range b.cluster.brokers { // links may begin before the broker does
		if other != b && other.instance != nil {
			other.node.Reachable(b.id, true)
			n.Reachable(other.id, true)
		}
	}
	if err := n.Start(func(err error) { b.ready = append(b.ready, err) }); err != nil {
		b.cluster.t.Fatal(err)
	}
}

// kill ends the process and discards unsynced data. The other brokers' links to it end.
func (b *testBroker) kill() {
	b.instance.over, b.instance = true, nil
	b.disk.powerLoss()
	for _, other := range b.cluster.brokers {
		if other.instance != nil {
			other.node.Reachable(b.id, false)
		}
	}
}

// split cuts both directions between two brokers, or joins them again.
func (c *testCluster) split(a, b *testBroker, apart bool) {
	c.cut[[2]id.Node{a.id, b.id}], c.cut[[2]id.Node{b.id, a.id}] = apart, apart
	a.node.Reachable(b.id, !apart)
	b.node.Reachable(a.id, !apart)
}

// releaseHeld delivers the held frames.
func (c *testCluster) releaseHeld() {
	held := c.held
	c.held, c.hold = nil, nil
	for _, f := range held {
		f()
	}
	c.run()
}

// until advances time until a condition holds.
func (c *testCluster) until(what string, condition func() bool) {
	c.t.Helper()
	for range 400 {
		c.run()
		if condition() {
			return
		}
		c.pass(50 * time.Millisecond)
	}
	c.t.Fatalf("after 20 seconds: not %s", what)
}

// create creates a topic on the given brokers through one broker, and waits until all know it.
func (c *testCluster) create(through *testBroker, name id.Topic, n int32, on ...*testBroker) *catalog.Topic {
	c.t.Helper()
	var nodes []id.Node
	for _, b := range on {
		nodes = append(nodes, b.id)
	}
	var got responses[error]
	var topic *catalog.Topic
	through.node.Router().CreateTopic(catalog.CreateTopic{Name: name, Partitions: n, Placements: catalog.PlaceOn(n, nodes...)},
		func(t *catalog.Topic, err error) {
			topic = t
			got.take(err)
		})
	c.until("created", func() bool { return len(got.all) > 0 })
	if err := got.only(c.t); err != nil {
		c.t.Fatalf("create %s through %d: %v", name, through.id, err)
	}
	if through.node.Router().Catalog().Topic(name) == nil {
		c.t.Fatalf("broker %d does not show the topic that it created", through.id)
	}
	c.until("known everywhere", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool {
			return b.instance != nil && b.node.Router().Catalog().Topic(name) == nil
		})
	})
	return topic
}

// leader waits until a live broker leads a partition and the others know that.
func (c *testCluster) leader(p id.Partition) *testBroker {
	c.t.Helper()
	var found *testBroker
	c.until(fmt.Sprintf("a leader of %v", p), func() bool {
		found = nil
		for _, b := range c.brokers {
			if b.instance != nil && b.node.router.find(p).leading() {
				found = b
			}
		}
		if found == nil {
			return false
		}
		for _, b := range c.brokers {
			if node, _ := leaderOf(b, p); b.instance != nil && node != found.id {
				return false
			}
		}
		return true
	})
	return found
}

func leaderOf(b *testBroker, p id.Partition) (id.Node, id.Term) {
	if b.instance == nil {
		return 0, 0
	}
	return b.node.Router().Leader(p)
}

func (b *testBroker) send(p id.Partition, values ...string) *responses[partitions.ProduceAnswer] {
	a := &responses[partitions.ProduceAnswer]{}
	q := partitions.Produce{Batch: testBatch(b.cluster.now, values...), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
	b.node.Router().Produce(p, q, a.take)
	return a
}

func (b *testBroker) produce(p id.Partition, values ...string) partitions.ProduceAnswer {
	b.cluster.t.Helper()
	a := b.send(p, values...)
	b.cluster.until("answered", func() bool { return len(a.all) > 0 })
	return a.only(b.cluster.t)
}

func (b *testBroker) fetch(p id.Partition, at id.Offset) partitions.FetchAnswer {
	b.cluster.t.Helper()
	a := &responses[partitions.FetchAnswer]{}
	b.node.Router().Fetch(p, partitions.Fetch{Offset: at, MaxBytes: 1 << 30}, a.take)
	b.cluster.until("answered", func() bool { return len(a.all) > 0 })
	return a.only(b.cluster.t)
}
