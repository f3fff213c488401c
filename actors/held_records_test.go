package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// expiryTime is more than records need to expire in newInheritingQueue.
const expiryTime = 5 * time.Second

// newInheritingQueue opens the queue "mail" on a topic that inherits a retention of 2 s. It does not start it.
func newInheritingQueue(t *testing.T, brokers int) *testQueue {
	c := newQueueCluster(t, brokers, nil)
	c.changeCatalog(func(done func(error)) {
		set := map[string]string{"log.retention.ms": "2000"}
		admin.New(c.alive().node.Router()).AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, done)
	})
	q := &testQueue{testCluster: c, name: "mail", p: c.createInheriting("jobs", nil)}
	q.open()
	return q
}

func (c *testCluster) createInheriting(name id.Topic, settings map[string]string) id.Partition {
	c.t.Helper()
	command := catalog.CreateTopic{Name: name, Partitions: 1, InheritsRetention: true, Settings: settings}
	c.changeCatalog(func(done func(error)) {
		c.alive().node.Router().CreateTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	})
	p := at(c.alive().node.Router().Catalog().Topic(name), 0)
	c.leader(p)
	return p
}

func (c *testCluster) expectStart(p id.Partition, when string, want id.Offset) {
	c.t.Helper()
	c.pass(expiryTime)
	if s := c.leader(p).status(p); s.LogStart != want || s.Problem != "" {
		c.t.Fatalf("%s: the log starts at %d, want %d; problem %q", when, s.LogStart, want, s.Problem)
	}
}

func (q *testQueue) finish(n int32, want string, as queues.AckType) {
	q.t.Helper()
	b := q.leader(q.p)
	q.acknowledge(b, acksOf(q.acquire(b, n, want), as))
}

func TestInheritedRetentionStopsAtTheOldestUnfinishedJob(t *testing.T) {
	q := newInheritingQueue(t, 3)
	for range 4 {
		q.must(q.leader(q.p).produce(q.p, "job").Err)
	}
	q.expectStart(q.p, "before the queue has started", 0)
	q.start()
	q.finish(1, "0-0/1", queues.AckAccept)
	q.acquire(q.leader(q.p), 1, "1-1/1")
	q.finish(1, "2-2/1", queues.AckAccept)
	q.expectStart(q.p, "with a locked job", 1)
	q.transfer(q.leader(q.p).other())
	q.expectStart(q.p, "under another leader", 1)

	reporter := q.leader(q.p).other().node
	if !slices.ContainsFunc(reporter.Router().Cluster().Nodes, func(n partitions.NodeView) bool {
		return len(n.NearLimits) == 1 && n.NearLimits[0].Group == "mail" && len(n.Problems) == 0
	}) {
		t.Errorf("another broker sees %+v", reporter.Router().Cluster().Nodes)
	}
	q.changeCatalog(func(done func(error)) {
		own := catalog.AlterTopic{Topic: q.p.Topic, Set: map[string]string{"retention.ms": "2000"}}
		q.alive().node.Router().AlterTopic(own, func(_ *catalog.Topic, err error) { done(err) })
	})
	q.expectStart(q.p, "with the topic's own retention", 4)
	if held := q.leader(q.p).node.HeldRecords(); len(held) != 0 {
		t.Errorf("it still reports %+v", held)
	}
}

func TestInheritedRetentionKeepsDeadLettersAndTheirJobs(t *testing.T) {
	q := newInheritingQueue(t, 1)
	q.start()
	q.set(catalog.QueueDeadLetterTopic, "dead")
	b := q.alive()
	q.must(b.produce(q.p, "job").Err)
	q.finish(1, "0-0/1", queues.AckReject)
	q.pass(expiryTime)
	if s := b.status(q.p); s.LogStart != 0 {
		t.Fatal("a job has expired while its dead letter could not be written")
	}
	dead := q.createInheriting("dead", map[string]string{catalog.DeadLettersEnable: "true"})
	q.until("written", func() bool { return b.status(dead).HighWatermark == 1 })
	q.expectStart(q.p, "after the dead letter", 1)
	q.expectStart(dead, "before a redrive", 0)

	position := &testQueue{testCluster: q.testCluster, name: catalog.RedrivePrefix + q.name, p: dead}
	position.open()
	q.must(position.submit(b, queues.Request{Op: queues.OpReset, Offset: 1}).Err)
	q.expectStart(dead, "after a redrive", 1)
}

func TestHeldRecordsStopOnlyTheirTopicsWrites(t *testing.T) {
	q := newInheritingQueue(t, 3)
	other := q.createInheriting("other", nil)
	q.start()
	job := strings.Repeat("x", 600<<10)
	write := func(p id.Partition) error { return q.leader(p).produce(p, job).Err }
	for range 5 {
		q.must(write(q.p))
	}
	small := q.leader(q.p).other() // a follower
	expect := func(when string, want error) {
		t.Helper()
		q.pass(expiryTime)
		err := small.produce(q.p, "job").Err
		if !errors.Is(err, want) || want != nil && !strings.Contains(err.Error(), "troupe queue delete") {
			t.Fatalf("%s: %v, want %v", when, err, want)
		}
	}
	small.setFreeMiB(60) // the reserve is 50
	expect("with more room than is held", nil)
	small.setFreeMiB(52)
	expect("with less", partitions.ErrDiskFull)
	q.must(write(other))
	for _, b := range q.brokers {
		if problems := b.node.Problems(); len(problems) != 0 {
			t.Errorf("broker %d has the problems %q", b.id, problems)
		}
	}
	q.finish(1, "0-0/1", queues.AckAccept)
	q.must(q.submit(q.leader(q.p), queues.Request{Op: queues.OpReset, Offset: 5}).Err)
	expect("after a reset", nil)

	for range 5 {
		q.must(write(q.p))
	}
	expect("with new jobs", partitions.ErrDiskFull)
	q.must(small.changeQueues(catalog.DeleteQueue{Name: q.name}))
	expect("without the queue", nil)
}

func TestMaxHeldBytes(t *testing.T) {
	for _, c := range []struct{ held, free, want int64 }{
		{0, 950, 700},   // it leaves a fifth of the disk
		{600, 350, 700}, // and that does not change as it grows
		{700, 250, 700},
		{10, 150, 55}, // other topics fill the disk
		{0, 10, 1},
	} {
		if got := maxHeldBytes(c.held, partitions.Usage{DiskFree: c.free, DiskTotal: 1000, DiskReserve: 50}); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
