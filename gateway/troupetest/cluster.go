package troupetest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"troupe/actors"
	"troupe/gateway/client"
	"troupe/membership"
	"troupe/partitions/id"
)

// A Cluster is a set of in-process brokers that replicate to each other. The brokers communicate
// through function calls instead of a network and detect each other's failures immediately. The
// cluster runs until the test that started it ends.
type Cluster struct {
	brokers []*Broker

	mu      sync.Mutex
	version uint64 // of the view
	members map[id.Node]membership.Member
	nodes   map[id.Node]*actors.Node // the running brokers
	links   map[[2]id.Node]*link
}

// linkFrames is how many frames may be in transit on one link. Further ones are rejected, as by a
// full socket.
const linkFrames = 4096

// link carries frames from one broker to another, in order, until one of them stops.
type link struct {
	frames chan []byte
	closed chan struct{}
}

// StartCluster starts a cluster of n brokers, bootstrapped by broker 0, and returns once all have
// joined. It fails the test if the cluster cannot start. The brokers are stopped when the test
// ends.
func StartCluster(t testing.TB, n int, with ...Option) *Cluster {
	t.Helper()
	c := &Cluster{members: map[id.Node]membership.Member{}, nodes: map[id.Node]*actors.Node{}, links: map[[2]id.Node]*link{}}
	for i := range n {
		b := newBroker(t.TempDir(), with)
		b.cluster, b.founder, b.index = c, i == 0, i
		if racks := b.options.racks; len(racks) > 0 {
			b.rack = racks[i%len(racks)]
		}
		if i > 0 {
			b.security = c.brokers[0].security
		}
		c.brokers = append(c.brokers, b)
		if err := b.open(); err != nil {
			t.Fatalf("cannot start broker %d: %v", i, err)
		}
		t.Cleanup(func() {
			if err := b.discard(); err != nil {
				t.Errorf("cannot stop broker %d: %v", i, err)
			}
		})
	}
	if err := c.await(n); err != nil {
		t.Fatal(err)
	}
	if err := c.brokers[0].provision(); err != nil {
		t.Fatal(err)
	}
	return c
}

// await returns when every broker's catalog has the Kafka addresses of n brokers.
func (c *Cluster) await(n int) error {
	deadline, ticker := time.NewTimer(startStopTimeout), time.NewTicker(10*time.Millisecond)
	defer deadline.Stop()
	defer ticker.Stop()
	for {
		ready := !slices.ContainsFunc(c.brokers, func(b *Broker) bool { return len(b.node.Router().Catalog().Kafka.Setups) < n })
		if ready {
			return nil
		}
		select {
		case <-ticker.C:
		case <-deadline.C:
			return fmt.Errorf("timed out waiting for all %d brokers to join the cluster", n)
		}
	}
}

// Broker returns broker i. Brokers are numbered from 0.
func (c *Cluster) Broker(i int) *Broker { return c.brokers[i] }

// Addrs returns the native protocol addresses of all brokers.
func (c *Cluster) Addrs() []string {
	var all []string
	for _, b := range c.brokers {
		all = append(all, b.address)
	}
	return all
}

// Client returns a client that uses all brokers as bootstrap addresses. The client is closed when
// the test ends.
func (c *Cluster) Client(t testing.TB, with ...client.Option) *client.Client {
	t.Helper()
	return c.brokers[0].Client(t, append([]client.Option{client.WithBroker(c.Addrs()...)}, with...)...)
}

// Kill stops broker i abruptly: its client and peer connections are closed, and it does not
// transfer leadership. Use [Cluster.Start] to restart it.
func (c *Cluster) Kill(t testing.TB, i int) {
	t.Helper()
	c.leave(c.brokers[i].identity)
	if err := c.brokers[i].kill(); err != nil {
		t.Fatalf("cannot kill broker %d: %v", i, err)
	}
}

// Start restarts broker i after [Cluster.Kill], with the same data and addresses.
func (c *Cluster) Start(t testing.TB, i int) {
	t.Helper()
	if err := c.brokers[i].start(); err != nil {
		t.Fatalf("cannot restart broker %d: %v", i, err)
	}
}

// join adds a broker to the membership, and links it to the others.
func (c *Cluster) join(m membership.Member, n *actors.Node) {
	c.mu.Lock()
	others := make(map[id.Node]*actors.Node, len(c.nodes))
	for node, other := range c.nodes {
		others[node] = other
		c.connect(m.Node, node, other)
		c.connect(node, m.Node, n)
	}
	c.nodes[m.Node], c.members[m.Node] = n, m
	c.version++
	c.mu.Unlock()
	for node, other := range others {
		other.Reachable(m.Node, true)
		n.Reachable(node, true)
	}
}

// connect starts a link. The caller holds c.mu.
func (c *Cluster) connect(from, to id.Node, n *actors.Node) {
	l := &link{frames: make(chan []byte, linkFrames), closed: make(chan struct{})}
	c.links[[2]id.Node{from, to}] = l
	go func() {
		for {
			select {
			case frame := <-l.frames:
				n.Receive(from, frame)
			case <-l.closed:
				return
			}
		}
	}()
}

// leave closes a broker's links, and notifies both ends of each.
func (c *Cluster) leave(node id.Node) {
	c.mu.Lock()
	self := c.nodes[node]
	delete(c.nodes, node)
	var others []id.Node
	for pair, l := range c.links {
		if pair[0] != node && pair[1] != node {
			continue
		}
		close(l.closed)
		delete(c.links, pair)
		if pair[0] != node {
			others = append(others, pair[0])
		}
	}
	m := c.members[node]
	m.Alive = false
	c.members[node] = m
	c.version++
	otherNodes := make([]*actors.Node, len(others))
	for i, other := range others {
		otherNodes[i] = c.nodes[other]
	}
	c.mu.Unlock()
	for i, other := range otherNodes {
		other.Reachable(node, false)
		self.Reachable(others[i], false)
	}
}

// View returns the current cluster membership. It implements [membership.Feed] for the brokers;
// tests do not normally call it.
func (c *Cluster) View() *membership.View {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []membership.Member
	for _, m := range c.members {
		all = append(all, m)
	}
	return membership.NewView(c.version, all)
}

// peers is a broker's end of its links.
type peers struct {
	cluster *Cluster
	self    id.Node
}

// Send implements actors.Peers.
func (p peers) Send(to id.Node, frame []byte) bool {
	p.cluster.mu.Lock()
	l := p.cluster.links[[2]id.Node{p.self, to}]
	p.cluster.mu.Unlock()
	if l == nil {
		return false
	}
	select {
	case l.frames <- frame:
		return true
	default:
		return false
	}
}

// Leader returns the number of the broker that leads the partition, according to the running
// brokers, or -1 if none of them knows a leader.
func (c *Cluster) Leader(topic string, partition int32) int {
	c.mu.Lock()
	up := make(map[id.Node]*actors.Node, len(c.nodes))
	for node, n := range c.nodes {
		up[node] = n
	}
	c.mu.Unlock()
	var leader id.Node
	var newest id.Term
	for _, n := range up {
		if t := n.Router().Catalog().Topic(id.Topic(topic)); t != nil {
			node, term := n.Router().Leader(id.Partition{Topic: t.ID, Number: partition})
			if node != 0 && term >= newest {
				leader, newest = node, term
			}
		}
	}
	return slices.IndexFunc(c.brokers, func(b *Broker) bool { return b.identity == leader })
}

// String returns the addresses of the brokers as a string.
func (c *Cluster) String() string { return fmt.Sprint(c.Addrs()) }
