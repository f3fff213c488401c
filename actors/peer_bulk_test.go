package actors

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// bulkCluster is three brokers with bulk connections, which carry frames only during step.
type bulkCluster struct {
	*testCluster
	p                id.Partition
	leader, follower *testBroker
	queue            []bulkTestFrame
	credit           int
	// The bytes sent to the follower over each connection, and its rejections of appends.
	mainBytes, bulkBytes, rejections int
}

type bulkTestFrame struct {
	from, to id.Node
	bytes    []byte
}

type bulkTestPeers struct {
	*testInstance
	c *bulkCluster
}

func (p bulkTestPeers) SendBulk(to id.Node, parts [][]byte, release func()) bool {
	frame := bytes.Join(parts, nil)
	if len(frame) > MaxFrameBytes {
		p.c.t.Errorf("a frame of %d bytes", len(frame))
	}
	p.c.queue, p.c.bulkBytes = append(p.c.queue, bulkTestFrame{p.id, to, frame}), p.c.bulkBytes+len(frame)
	if release != nil {
		release()
	}
	return true
}

// newBulkCluster returns a cluster whose follower has just returned, and lacks batches of a size.
func newBulkCluster(t *testing.T, batches, size int) *bulkCluster {
	c := &bulkCluster{testCluster: newStoppedCluster(t, Limits{}, make([]id.Level, 3)...)}
	c.configure = func(b *testBroker, o *Options) { o.Seams.Peers = bulkTestPeers{b.instance, c} }
	c.startAll()
	c.p = at(c.createPinned("orders", 1, c.brokers...), 0)
	c.alter(c.p.Topic, "max.message.bytes", "32MiB")
	c.leader = c.testCluster.leader(c.p)
	c.follower = c.brokers[c.leader.id%3]
	c.follower.kill()
	for range batches {
		c.write(size)
	}
	c.pass(time.Second)
	c.follower.start()
	c.lose = func(from, to id.Node, frame []byte) bool {
		if to == c.follower.id {
			c.mainBytes += len(frame)
		}
		if kind, r, _ := openFrame(frame); kind == frameMessages && from == c.follower.id {
			all, _ := r.messages()
			for _, m := range all {
				if m.partition == c.p && strings.HasSuffix(m.message.String(), "rejected") {
					c.rejections++
				}
			}
		}
		return false
	}
	return c
}

func (c *bulkCluster) write(size int) {
	c.t.Helper()
	c.must(c.leader.produce(c.p, strings.Repeat("x", size)).Err)
}

// step lets a tick pass, in which the bulk connections carry a number of bytes.
func (c *bulkCluster) step(carried int) {
	for c.credit += carried; len(c.queue) > 0 && len(c.queue[0].bytes) <= c.credit; c.run() {
		f := c.queue[0]
		c.queue, c.credit = c.queue[1:], c.credit-len(f.bytes)
		c.broker(f.to).node.Receive(f.from, f.bytes)
	}
	if len(c.queue) == 0 {
		c.credit = 0
	}
	c.pass(tickTime)
}

// catchUp writes in every tick until the follower gets those writes without the bulk connection.
func (c *bulkCluster) catchUp(carried int) {
	c.t.Helper()
	last := func(b *testBroker) id.Index { return b.node.router.find(c.p).status(c.testCluster).Last }
	c.pass(time.Second)
	for range 400 {
		c.step(carried)
		if c.write(10); last(c.follower) == last(c.leader) {
			return
		}
	}
	c.t.Fatalf("the follower has %d of %d entries", last(c.follower), last(c.leader))
}

func TestCatchUpTakesTheBulkConnection(t *testing.T) {
	for name, x := range map[string]struct{ batches, size int }{
		"from memory": {4, 200 << 10}, "from disk": {20, 200 << 10}, "above the window": {1, bulkWindow + 2<<20},
	} {
		t.Run(name, func(t *testing.T) {
			c, backlog := newBulkCluster(t, x.batches, x.size), x.batches*x.size
			c.pass(3 * time.Second)
			peers := c.leader.node.router.find(c.p).status(c.testCluster).Peers
			if slices.ContainsFunc(peers, func(p partitions.PeerStatus) bool { return !p.Active }) {
				t.Errorf("heartbeats wait for the bulk connection: %+v", peers)
			}
			if c.bulkBytes > bulkWindow+chunkBytes {
				t.Errorf("%d bytes are in transit", c.bulkBytes)
			}
			c.rejections = 0
			c.catchUp(backlog / 20)
			if c.bulkBytes < backlog || c.bulkBytes > backlog*11/10 || c.mainBytes > 150<<10 || c.rejections > 0 {
				t.Errorf("a backlog of %d bytes took %d over the bulk connection and %d over the main one, and %d rejections",
					backlog, c.bulkBytes, c.mainBytes, c.rejections)
			}
		})
	}
}

func TestCatchUpSurvivesALostBulkConnection(t *testing.T) {
	c := newBulkCluster(t, 20, 200<<10)
	for range 3 {
		c.until("sent", func() bool { return len(c.queue) > 0 })
		c.queue = nil
		c.pass(time.Second)
		c.step(600 << 10)
	}
	c.catchUp(1 << 20)
}

func TestWritesDoNotWaitForAStalledBulkConnection(t *testing.T) {
	c := newBulkCluster(t, 20, 200<<10)
	c.until("sent", func() bool { return len(c.queue) > 0 })
	c.broker(6 - c.leader.id - c.follower.id).kill()
	c.write(10)
}

func TestSegmentChunksShareTheBulkWindow(t *testing.T) {
	c := newBulkCluster(t, 0, 0)
	chunk := make([]byte, maxChunkBytes)
	for range 2 * bulkWindow / maxChunkBytes {
		c.leader.node.shared.peers.to(c.follower.id).reply(peerRequest{kindNumber: reqSegmentChunk}, chunk)
		c.run()
	}
	if c.bulkBytes < bulkWindow || c.bulkBytes > bulkWindow+maxChunkBytes || c.mainBytes >= maxChunkBytes {
		t.Errorf("%d bytes over the bulk connection, and %d over the main one", c.bulkBytes, c.mainBytes)
	}
}
