package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// backlogCluster is a cluster of three in which one broker is down, and has missed more than the
// leaders keep in memory. It observes the reads of entries.
type backlogCluster struct {
	*testCluster
	away       *testBroker
	partitions []id.Partition

	inJob      bool
	actorReads int
	readBytes  int
	stalls     func(*testBroker, Work) bool // which jobs wait for resume; nil: none
	stalled    []func()
}

const (
	backlogBatches    = 12
	backlogBatchBytes = 60 << 10
)

// backlogSeams is the pool and the disk of one broker.
type backlogSeams struct {
	*memoryDisk
	c        *backlogCluster
	instance *testInstance
}

func (s backlogSeams) Run(kind Work, job func()) {
	if s.c.stalls != nil && s.c.stalls(s.instance.testBroker, kind) {
		s.c.stalled = append(s.c.stalled, func() { s.Run(kind, job) })
		return
	}
	s.instance.Run(kind, func() {
		s.c.inJob = true
		job()
		s.c.inJob = false
	})
}

func (s backlogSeams) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	log, err := s.memoryDisk.Open(p, r)
	if err != nil || p.Topic < catalog.FirstUserTopic || s.instance.testBroker == s.c.away {
		return log, err
	}
	return backlogLog{log, s.c}, nil
}

type backlogLog struct {
	partitions.Log
	c *backlogCluster
}

func (l backlogLog) Entries(lo, hi id.Index, maxBytes int) ([]partitions.Entry, error) {
	if !l.c.inJob {
		l.c.actorReads++
	}
	entries, err := l.Log.Entries(lo, hi, maxBytes)
	for _, e := range entries {
		l.c.readBytes += len(e.Payload)
	}
	return entries, err
}

func newBacklogCluster(t *testing.T, n int32, limits Limits) *backlogCluster {
	c := &backlogCluster{testCluster: newStoppedCluster(t, limits, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)}
	c.away = c.brokers[2]
	c.configure = func(b *testBroker, o *Options) {
		seams := backlogSeams{b.disk, c, b.instance}
		o.Seams.Disk, o.Seams.Pool, o.Level, o.Replicas.TailBytes = seams, seams, catalog.NewestLevel, 1
	}
	c.startAll()
	c.settled("the catalog has grown", everywhere(3))
	topic := c.create(c.brokers[0], "t", n, c.brokers...)
	for i := range n {
		c.partitions = append(c.partitions, id.Partition{Topic: topic.ID, Number: i})
	}
	c.write(1, 1)
	c.pass(2 * time.Second)
	c.away.kill()
	c.pass(3 * time.Second)
	c.write(backlogBatches, backlogBatchBytes)
	c.pass(10 * time.Second) // the windows and the quota follow the write rate
	c.readBytes = 0
	return c
}

func (c *backlogCluster) write(batches, bytes int) {
	c.t.Helper()
	for _, p := range c.partitions {
		for range batches {
			if a := c.leader(p).produce(p, strings.Repeat("x", bytes)); a.Err != nil {
				c.t.Fatal(a.Err)
			}
		}
	}
}

func (c *backlogCluster) resume() {
	c.stalls = nil
	for _, run := range c.stalled {
		run()
	}
	c.stalled = nil
}

// awaitCatchUp waits until all followers have the backlog, and the windows are gone.
func (c *backlogCluster) awaitCatchUp() {
	c.t.Helper()
	for _, p := range c.partitions {
		c.until("caught up", func() bool { return c.slowest(p) > backlogBatches })
	}
	for _, b := range c.brokers {
		c.until("released", b.node.shared.catchUp.Idle)
	}
}

// slowest returns the first offset that some follower lacks, or -1 if that is unknown.
func (c *backlogCluster) slowest(p id.Partition) id.Offset {
	var got responses[partitions.Status]
	c.leader(p).node.Router().Describe(p, got.take)
	c.run()
	peers := got.only(c.t).Peers
	if len(peers) != 2 {
		return -1
	}
	return min(peers[0].Next, peers[1].Next)
}

func TestNoActorReadsForAFollower(t *testing.T) {
	c := newBacklogCluster(t, 3, Limits{})
	for _, p := range c.partitions {
		if next := c.slowest(p); next != 1 && next != -1 {
			t.Errorf("%v: the follower lacks offset %d, want 1", p, next)
		}
	}
	c.away.start()
	c.awaitCatchUp()
	if backlog := 3 * backlogBatches * backlogBatchBytes; c.actorReads > 0 || c.readBytes < backlog*9/10 {
		t.Errorf("%d reads in actors; %d of %d bytes were read", c.actorReads, c.readBytes, backlog)
	}
}

func TestCatchUpWaitsForTheReceiversDisk(t *testing.T) {
	c := newBacklogCluster(t, 12, Limits{})
	c.stalls = func(b *testBroker, kind Work) bool {
		return b == c.away && kind == env.WorkWrite && c.readBytes > backlogBatchBytes
	}
	c.away.start()
	c.pass(3 * time.Second)
	const minWindow, minRead = 512 << 10, 256 << 10
	if limit := 2 * (minWindow + backlogBatchBytes); c.readBytes < minRead || c.readBytes > limit {
		t.Errorf("two brokers have read %d bytes for a stalled disk, want up to %d", c.readBytes, limit)
	}
	c.resume()
	c.awaitCatchUp()
}

func TestCatchUpKeepsAnExplicitRate(t *testing.T) {
	const rate, seconds = 200 << 10, 3
	c := newBacklogCluster(t, 1, Limits{CatchUpBytes: rate})
	for i := range seconds * time.Second / tickTime {
		c.write(1, 1)
		if c.pass(tickTime); i == 0 {
			c.away.start()
		}
	}
	if c.readBytes < rate*(seconds-1) || c.readBytes > rate*seconds+backlogBatchBytes {
		t.Errorf("%d bytes were read in %d s, at %d per second", c.readBytes, seconds, rate)
	}
}

// Neither the throttle nor bulk reads that never end may delay it.
func TestCatchUpForAQuorumIsNotStarved(t *testing.T) {
	c := newBacklogCluster(t, 1, Limits{CatchUpBytes: 1})
	p := c.partitions[0]
	leader := c.leader(p)
	c.stalls = func(_ *testBroker, kind Work) bool { return kind == env.WorkCatchUp }
	c.away.start()
	c.pass(time.Second)
	c.brokers[2-leader.id].kill()
	got := leader.send(p, "x")
	if c.pass(time.Second); got.only(t).Err != nil {
		t.Error(got.only(t).Err)
	}
}

func TestDownloadsShareABudget(t *testing.T) {
	c := newWALCluster(t, 3, Limits{CatchUpInFlightBytes: 1})
	away, peak := c.leaveBehind(), int64(0)
	away.start()
	held := &away.node.shared.downloading
	c.onChunkRequest(func(id.Node, *chunkRequest) bool {
		peak = max(peak, held.Load())
		return false
	})
	c.until("caught up", func() bool { return c.local(away).Counts.SnapshotsInstalled == 1 })
	if peak != c.limits.PullChunkBytes || held.Load() != 0 {
		t.Errorf("up to %d bytes were held, want one chunk; %d remain", peak, held.Load())
	}
}

// The only other voter lags, and each read takes longer than an election.
func TestElectionOutlastsSlowReads(t *testing.T) {
	c := newBacklogCluster(t, 1, Limits{})
	p := c.partitions[0]
	old := c.leader(p)
	old.kill()
	c.away.start()
	for range 8 {
		c.stalls = func(_ *testBroker, kind Work) bool { return kind == env.WorkRead }
		c.pass(2 * time.Second)
		c.resume()
	}
	if leader, _ := leaderOf(c.away, p); leader != 3-old.id {
		t.Errorf("broker %d leads, want %d", leader, 3-old.id)
	}
}

func TestStatusReportsACatchUpThatCannotFinish(t *testing.T) {
	c := newBulkCluster(t, 100, 100<<10)
	// run returns the leader's problems after a time with the given rates, in bytes per second.
	run := func(seconds, written, carried int) string {
		for range seconds {
			c.write(written)
			for range laggingEvery {
				c.step(carried / laggingEvery)
			}
		}
		return strings.Join(c.leader.node.Problems(), "\n")
	}
	stuck := "broker " + c.follower.id.String() + " cannot catch up"
	if got := run(50, 200<<10, 100<<10); strings.Contains(got, stuck) {
		t.Errorf("reported too early: %s", got)
	}
	if got := run(15, 200<<10, 100<<10); !strings.Contains(got, stuck) || !strings.Contains(got, "0.20 MB/s; the network") {
		t.Errorf("while the link is too slow: %s", got)
	}
	if got := run(30, 10<<10, 100<<10); strings.Contains(got, stuck) || !strings.Contains(got, "is catching up") {
		t.Errorf("while it gains slowly: %s", got)
	}
}
