package actors

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
)

// testQueue is a queue in one partition of a test cluster.
type testQueue struct {
	*testCluster
	name string
	p    id.Partition
	id   queues.ID
}

// newQueueCluster starts n brokers at the newest feature level.
func newQueueCluster(t *testing.T, n int, configure func(*Options)) *testCluster {
	t.Parallel()
	c := newStoppedCluster(t, Limits{}, slices.Repeat([]id.Level{catalog.NewestLevel}, n)...)
	c.configure = func(_ *testBroker, o *Options) {
		o.Level = catalog.NewestLevel
		if configure != nil {
			configure(o)
		}
	}
	c.startAll()
	if n >= 3 {
		c.settled("the catalog has grown", everywhere(3))
	}
	return c
}

// createPinned creates a topic that the planner leaves on the given brokers.
func (c *testCluster) createPinned(name id.Topic, n int32, on ...*testBroker) (topic *catalog.Topic) {
	c.t.Helper()
	var nodes []id.Node
	for _, b := range on {
		nodes = append(nodes, b.id)
	}
	command := catalog.CreateTopic{
		Name: name, Partitions: n, Placements: catalog.PlaceOn(n, nodes...), Pinned: true,
		Settings: map[string]string{"replicas": fmt.Sprint(len(on))},
	}
	c.changeCatalog(func(done func(error)) {
		c.alive().node.Router().CreateTopic(command, func(t *catalog.Topic, err error) {
			topic = t
			done(err)
		})
	})
	c.leader(at(topic, 0))
	return topic
}

// changeCatalog repeats a command while the catalog changes its leader, as a client would.
func (c *testCluster) changeCatalog(send func(done func(error))) {
	c.t.Helper()
	var err error
	c.until("a ready leader of the catalog", func() bool {
		err = await(c, send)
		return !errors.Is(err, partitions.ErrNotReady) && !errors.Is(err, partitions.ErrNotLeader)
	})
	c.must(err)
}

// newTestQueue creates the topic "jobs" on some brokers, and starts the queue "mail" at its first record.
func (c *testCluster) newTestQueue(on ...*testBroker) *testQueue {
	q := &testQueue{testCluster: c, name: "mail", p: at(c.createPinned("jobs", 1, on...), 0)}
	q.open()
	q.start()
	return q
}

// await waits for the only completion of a request.
func await[A any](c *testCluster, send func(done func(A))) A {
	c.t.Helper()
	got := &responses[A]{}
	send(got.take)
	c.until("answered", func() bool { return len(got.all) > 0 })
	return got.only(c.t)
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// alive returns the first broker that is running.
func (c *testCluster) alive() *testBroker {
	return c.brokers[slices.IndexFunc(c.brokers, func(b *testBroker) bool { return b.instance != nil })]
}

func (b *testBroker) changeQueues(command catalog.QueueCommand) error {
	return await(b.cluster, func(done func(error)) { admin.New(b.node.Router()).ChangeQueues(command, done) })
}

func (q *testQueue) open() {
	q.t.Helper()
	b := q.alive()
	q.must(b.changeQueues(catalog.OpenQueue{Name: q.name, Topics: []id.TopicID{q.p.Topic}}))
	q.id = b.node.Router().Catalog().QueueID(q.name, q.p.Topic)
	if q.id == 0 {
		q.t.Fatal("the broker's catalog does not show the queue that it has opened")
	}
}

func (q *testQueue) start() {
	q.t.Helper()
	q.must(q.submit(q.leader(q.p), queues.Request{Op: queues.OpStart}).Err)
}

// set changes group settings, given as pairs of a name and a value. An empty value removes one.
func (q *testQueue) set(pairs ...string) {
	q.t.Helper()
	command := catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: q.name, Set: map[string]string{}}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] == "" {
			command.Unset = append(command.Unset, pair[0])
		} else {
			command.Set[pair[0]] = pair[1]
		}
	}
	q.must(await(q.testCluster, func(done func(error)) { admin.New(q.alive().node.Router()).AlterSettings(command, done) }))
	q.pass(100 * time.Millisecond)
}

func (q *testQueue) send(b *testBroker, req queues.Request) (*responses[queues.Answer], func()) {
	got := &responses[queues.Answer]{}
	req.Queue = q.id
	return got, b.node.Router().Queue(q.p, req, got.take)
}

func (q *testQueue) submit(b *testBroker, req queues.Request) queues.Answer {
	q.t.Helper()
	got, _ := q.send(b, req)
	return q.await(got)
}

func (q *testQueue) await(got *responses[queues.Answer]) queues.Answer {
	q.t.Helper()
	q.until("answered", func() bool { return len(got.all) > 0 })
	return got.only(q.t)
}

func acquireRequest(n int32) queues.Request {
	return queues.Request{Op: queues.OpAcquire, MaxRecords: n, MaxBytes: 1 << 20}
}

// park sends a request that must wait for records.
func (q *testQueue) park(b *testBroker, req queues.Request) (*responses[queues.Answer], func()) {
	q.t.Helper()
	req.Until = q.in(time.Hour)
	got, giveUp := q.send(b, req)
	q.pass(100 * time.Millisecond)
	if len(got.all) != 0 {
		q.t.Fatalf("the request did not wait: %+v", got.all)
	}
	return got, giveUp
}

// expect checks the deliveries of a response, written as "first-last/count".
func (q *testQueue) expect(a queues.Answer, want string) queues.Answer {
	q.t.Helper()
	var got []string
	for _, r := range a.Acquired {
		got = append(got, fmt.Sprintf("%d-%d/%d", r.First, r.Next-1, r.Count))
	}
	if a.Err != nil || strings.Join(got, " ") != want {
		q.t.Fatalf("acquired %q, %v; want %q", got, a.Err, want)
	}
	return a
}

func (q *testQueue) acquire(b *testBroker, n int32, want string) queues.Answer {
	q.t.Helper()
	return q.expect(q.submit(b, acquireRequest(n)), want)
}

// acksOf acknowledges all records of a response.
func acksOf(a queues.Answer, as queues.AckType) (acks []queues.Ack) {
	for _, r := range a.Acquired {
		acks = append(acks, queues.Ack{Span: r.Span, Type: as, Lock: a.Lock})
	}
	return acks
}

func (q *testQueue) acknowledge(b *testBroker, acks []queues.Ack) {
	q.t.Helper()
	a := q.submit(b, queues.Request{Op: queues.OpAcknowledge, Acks: acks})
	if err := errors.Join(append(a.AckErrs, a.Err)...); err != nil || !a.Acked {
		q.t.Fatalf("acknowledged: %v, %v", a.Acked, err)
	}
}

func (q *testQueue) describe() *queues.Status {
	q.t.Helper()
	a := q.submit(q.leader(q.p), queues.Request{Op: queues.OpDescribe})
	q.must(a.Err)
	return a.Status
}

// transfer makes a broker the partition's leader.
func (q *testQueue) transfer(to *testBroker) {
	q.t.Helper()
	q.until("the broker leads", func() bool {
		q.alive().node.Router().TransferLeader(q.p, to.node.router.find(q.p).replica, func(bool, error) {})
		q.run()
		return q.leader(q.p) == to
	})
}

// other returns the broker after b.
func (b *testBroker) other() *testBroker { return b.cluster.brokers[int(b.id)%len(b.cluster.brokers)] }

func (b *testBroker) stop() {
	stopped := false
	b.node.Stop(func() { stopped = true })
	b.cluster.until("stopped", func() bool { return stopped })
	b.kill()
}

func (b *testBroker) startAgain() {
	b.start()
	b.cluster.until("started", func() bool { return len(b.ready) == 1 })
}

func TestQueueWaitsEnd(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	leader := c.brokers[1]
	q := c.newTestQueue(leader)
	for i, b := range c.brokers {
		woken, _ := q.park(b, acquireRequest(10))
		leader.send(q.p, "job")
		c.run() // no time passes
		a := q.expect(woken.only(t), fmt.Sprintf("%d-%d/1", i, i))
		if got := values(t, a.Batches); !slices.Equal(got, []string{"job"}) {
			t.Errorf("broker %d: got records %q", b.id, got)
		}
		q.acknowledge(b, acksOf(a, queues.AckAccept))

		ended, giveUp := q.park(b, acquireRequest(10))
		giveUp()
		giveUp()
		c.run()
		q.expect(ended.only(t), "")

		req := acquireRequest(10)
		req.Until = c.in(20 * time.Second) // longer than Limits.ForwardWait
		expired, _ := q.send(b, req)
		c.pass(19900 * time.Millisecond)
		if len(expired.all) != 0 {
			t.Fatalf("broker %d: the wait ended early: %+v", b.id, expired.all)
		}
		c.pass(200 * time.Millisecond)
		q.expect(expired.only(t), "")
	}

	local, _ := q.park(leader, acquireRequest(1))
	forwarded, _ := q.park(c.brokers[0], queues.Request{Op: queues.OpAwait, MaxRecords: 1})
	began := c.now
	leader.stop()
	q.expect(local.only(t), "")
	q.expect(forwarded.only(t), "")
	if took := c.now - began; took > 1000 {
		t.Errorf("waiting requests delayed the shutdown by %d ms", took)
	}
}

func TestQueueLocksSurviveTheLeader(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	q.set(catalog.QueueLockDuration, "20000")
	old := c.leader(q.p)
	old.produce(q.p, "a", "b", "c")
	locked := c.now
	first, second := q.acquire(old, 1, "0-0/1"), q.acquire(old.other(), 1, "1-1/1")

	old.kill()
	b := c.leader(q.p).other()
	if b == old {
		b = b.other()
	}
	q.acknowledge(b, acksOf(first, queues.AckAccept))
	q.acknowledge(b, acksOf(q.acquire(b, 10, "2-2/1"), queues.AckAccept))
	waiting, _ := q.park(b, acquireRequest(10))
	q.expect(q.await(waiting), "1-1/2")
	if held := c.now - locked; held < 20_000 || held > 20_200 {
		t.Errorf("a lock of 20 s ended after %d ms", held)
	}
	a := q.submit(b, queues.Request{Op: queues.OpAcknowledge, Acks: acksOf(second, queues.AckAccept)})
	if len(a.AckErrs) != 1 || !errors.Is(a.AckErrs[0], queues.ErrLockLost) {
		t.Errorf("a late acknowledgement: %+v", a)
	}
}

// The former leader has committed the acknowledgements, so the next one must not get them again.
func TestWaitingQueueRequestFollowsTheLeader(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	old := c.leader(q.p)
	next, sender := old.other(), old.other().other()
	old.produce(q.p, "a")
	req := acquireRequest(10)
	req.Acks = acksOf(q.acquire(sender, 1, "0-0/1"), queues.AckAccept)
	waiting, _ := q.park(sender, req)

	// The response is held until the sender knows the next leader.
	c.hold = func(from, to id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return kind == frameResponse && what == reqQueue
	}
	q.transfer(next)
	c.releaseHeld()
	next.produce(q.p, "b")
	if a := q.expect(q.await(waiting), "1-1/1"); !a.Acked || errors.Join(a.AckErrs...) != nil {
		t.Errorf("acknowledged: %v, %v", a.Acked, a.AckErrs)
	}
}

func TestReleaseDoesNotOvertakeAcknowledgements(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	old := c.leader(q.p)
	next, sender := old.other(), old.other().other()
	old.produce(q.p, "a", "b")
	holder := queues.Holder{Member: 7, Session: 1}
	req := acquireRequest(2)
	req.Holder = holder
	q.expect(q.submit(sender, req), "0-1/1")

	c.hold = func(from, to id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return to == old.id && kind == frameRequest && what == reqQueue
	}
	req.Acks, req.Until = []queues.Ack{{Span: span(0, 1), Type: queues.AckAccept}}, c.in(time.Hour)
	accepted, _ := q.send(sender, req)
	q.transfer(next)
	released, _ := q.send(sender, queues.Request{Op: queues.OpReleaseAll, Holder: holder})
	c.run()
	c.releaseHeld()
	if a := q.expect(q.await(accepted), ""); !a.Acked || errors.Join(a.AckErrs...) != nil {
		t.Errorf("acknowledged: %v, %v", a.Acked, a.AckErrs)
	}
	q.must(q.await(released).Err)
	q.acquire(sender, 10, "1-1/2")
	if n := len(sender.node.router.acks.members); n != 0 {
		t.Errorf("%d members are still registered", n)
	}
}

func TestUndeliverableRecordsAreReturned(t *testing.T) {
	for name, size := range map[string]int{"one frame": 10, "chunks": MaxFrameBytes} {
		t.Run(name, func(t *testing.T) {
			c := newQueueCluster(t, 2, nil)
			sender, leader := c.brokers[0], c.brokers[1]
			q := c.newTestQueue(leader)
			c.alter(q.p.Topic, "max.message.bytes", "8000000")
			leader.produce(q.p, "a")
			req := acquireRequest(1)
			req.Acks = acksOf(q.acquire(sender, 1, "0-0/1"), queues.AckAccept)
			waiting, _ := q.park(sender, req)

			c.cut[[2]id.Node{leader.id, sender.id}] = true
			c.must(leader.produce(q.p, strings.Repeat("x", size)).Err)
			c.pass(100 * time.Millisecond)
			clear(c.cut)
			if a := q.await(waiting); !errors.Is(a.Err, partitions.ErrNotReady) || !a.Acked || a.Acquired != nil {
				t.Errorf("got %v, acknowledged %v, acquired %v", a.Err, a.Acked, a.Acquired)
			}
			if a := q.acquire(sender, 1, "1-1/1"); len(a.Batches) != 1 || len(a.Batches[0]) < size {
				t.Errorf("got %d batches", len(a.Batches))
			}
		})
	}
}

// alter sets a topic setting.
func (c *testCluster) alter(topic id.TopicID, name, value string) {
	c.t.Helper()
	c.changeCatalog(func(done func(error)) {
		command := catalog.AlterTopic{Topic: topic, Set: map[string]string{name: value}}
		c.alive().node.Router().AlterTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	})
	c.pass(100 * time.Millisecond)
}

func TestLostQueueAnswerHasUnknownOutcome(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	q := c.newTestQueue(c.brokers[1])
	c.lose = func(_, _ id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return kind == frameResponse && what == reqQueue
	}
	got := map[queues.Op]*responses[queues.Answer]{}
	for op := queues.OpAcquire; op <= queues.OpRedrive; op++ {
		got[op], _ = q.send(c.brokers[0], queues.Request{Op: op, Holder: queues.Holder{Member: 1}})
	}
	for op, a := range got {
		err := q.await(a).Err
		if reads := op == queues.OpDescribe || op == queues.OpAwait; errors.Is(err, partitions.ErrOutcomeUnknown) == reads {
			t.Errorf("operation %d: %v", op, err)
		}
	}
}

func TestQueueRequestWaitsForTheLeadersCatalog(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	sender, leader := c.brokers[0], c.brokers[1]
	q := &testQueue{testCluster: c, name: "mail", p: at(c.createPinned("jobs", 1, leader), 0)}
	c.leader(q.p)
	c.hold = func(_, to id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return to == leader.id && kind == frameResponse && what == reqFetch
	}
	q.open()
	started, _ := q.send(sender, queues.Request{Op: queues.OpStart})
	c.run()
	if len(started.all) != 0 {
		t.Fatalf("the leader does not know the queue, but answered %+v", started.all)
	}
	c.releaseHeld()
	if a := started.only(t); a.Err != nil || !a.Status.Started {
		t.Errorf("got %+v", a)
	}
	q.id++
	if err := q.submit(sender, acquireRequest(1)).Err; !errors.Is(err, queues.ErrUnknown) {
		t.Errorf("an ID that was never assigned: %v", err)
	}
}

func TestQueueSurvivesRestarts(t *testing.T) {
	c := newQueueCluster(t, 1, nil)
	b := c.brokers[0]
	q := c.newTestQueue(b)
	b.produce(q.p, "a", "b", "c", "d", "e", "f")
	for i, end := range []func(){b.kill, b.stop} {
		held := q.acquire(b, 1, fmt.Sprintf("%d-%d/1", 3*i, 3*i))
		q.acknowledge(b, acksOf(q.acquire(b, 1, fmt.Sprintf("%d-%d/1", 3*i+1, 3*i+1)), queues.AckAccept))
		q.acknowledge(b, acksOf(q.acquire(b, 1, fmt.Sprintf("%d-%d/1", 3*i+2, 3*i+2)), queues.AckRelease))
		end()
		b.startAgain()
		again := q.acquire(b, 1, fmt.Sprintf("%d-%d/2", 3*i+2, 3*i+2))
		q.acknowledge(b, append(acksOf(held, queues.AckAccept), acksOf(again, queues.AckAccept)...))
	}
	if s := q.describe(); s.Lag() != 0 || s.Totals.Accepted != 6 {
		t.Errorf("got %+v", s)
	}
}

func TestDeletedQueueLeavesNothing(t *testing.T) {
	states := map[id.Node]int{}
	c := newQueueCluster(t, 3, func(o *Options) {
		o.Watch = func(r *replica.Replica) {
			if r.Describe().Partition.Topic >= catalog.FirstUserTopic {
				states[o.Node] = len(r.Queues().State().States)
			}
		}
	})
	q := c.newTestQueue(c.brokers...)
	b := c.leader(q.p).other()
	b.produce(q.p, "a", "b")
	q.acknowledge(b, acksOf(q.acquire(b, 1, "0-0/1"), queues.AckAccept))
	held := q.acquire(b, 1, "1-1/1")
	waiting, _ := q.park(b, acquireRequest(1))

	c.must(b.changeQueues(catalog.DeleteQueue{Name: q.name}))
	c.pass(1200 * time.Millisecond)
	if err := waiting.only(t).Err; !errors.Is(err, queues.ErrUnknown) {
		t.Errorf("the waiting request: %v", err)
	}
	for _, b := range c.brokers {
		if states[b.id] != 0 || b.node.router.find(q.p).queueState.HasQueues.Load() {
			t.Errorf("broker %d still has the state of %d queues, or tends them", b.id, states[b.id])
		}
	}

	old := *q
	q.open()
	if err := q.submit(b, acquireRequest(1)).Err; !errors.Is(err, queues.ErrNotStarted) {
		t.Errorf("the new queue: %v", err)
	}
	q.start()
	q.acquire(b, 10, "0-1/1")
	late := old.submit(b, queues.Request{Op: queues.OpAcknowledge, Acks: acksOf(held, queues.AckAccept)})
	if s := q.describe(); !errors.Is(late.Err, queues.ErrUnknown) || s.Locked != 2 {
		t.Errorf("an acknowledgement for the old queue: %v, status %+v", late.Err, s)
	}
}

func TestDeletedTopicEndsQueueRequests(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	q := c.newTestQueue(c.brokers[1])
	local, _ := q.park(c.brokers[1], queues.Request{Op: queues.OpAwait, MaxRecords: 1})
	forwarded, _ := q.park(c.brokers[0], queues.Request{Op: queues.OpAwait, MaxRecords: 1})
	c.must(await(c, func(done func(error)) { admin.New(c.brokers[0].node.Router()).DeleteTopic(q.p.Topic, done) }))
	for _, a := range []queues.Answer{q.await(local), q.await(forwarded)} {
		if !errors.Is(a.Err, partitions.ErrUnknownTopic) {
			t.Errorf("got %v, want %v", a.Err, partitions.ErrUnknownTopic)
		}
	}
}

func TestQueueDrainsOnAFullDisk(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := &testQueue{testCluster: c, name: "mail", p: at(c.createPinned("jobs", 1, c.brokers...), 0)}
	b := c.leader(q.p).other()
	b.produce(q.p, "a", "b")
	for _, b := range c.brokers {
		b.setFreeMiB(1)
	}
	c.pass(2 * time.Second)
	if err := b.produce(q.p, "c").Err; !errors.Is(err, partitions.ErrDiskFull) {
		t.Fatalf("produce: %v", err)
	}
	q.open()
	q.start()
	q.acknowledge(b, acksOf(q.acquire(b, 10, "0-1/1"), queues.AckAccept))
	if s := q.describe(); s.Lag() != 0 {
		t.Errorf("got %+v", s)
	}
}

func TestRefusedQueueRequests(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.SafeDefaults-1)
	b := c.brokers[0]
	q := &testQueue{testCluster: c, name: "mail", p: at(c.createPinned("jobs", 1, c.brokers[1]), 0), id: 1}
	sent := c.requestCount(reqQueue)
	err := q.submit(b, queues.Request{Op: queues.OpListKept}).Err
	if !errors.Is(err, catalog.ErrLevel) || !strings.Contains(err.Error(), "broker-2") || *sent != 0 {
		t.Errorf("with an older broker: %v, and %d requests were sent", err, *sent)
	}
	c.brokers[1].upgrade(catalog.NewestLevel)
	c.until("the level is raised", func() bool { return b.level() == catalog.NewestLevel })
	q.open()
	q.start()

	if err := c.brokers[1].changeQueues(catalog.DeleteQueue{Name: "other"}); !errors.Is(err, queues.ErrUnknown) {
		t.Errorf("delete an unknown queue: %v", err)
	}
	internal := testQueue{testCluster: c, p: catalog.Partition(), id: q.id}
	if err := internal.submit(b, acquireRequest(1)).Err; !errors.Is(err, catalog.ErrInvalidName) {
		t.Errorf("internal topic: %v", err)
	}
	b.node.Fence("a second cluster")
	for _, err := range []error{q.submit(b, acquireRequest(1)).Err, b.changeQueues(catalog.DeleteQueue{Name: q.name})} {
		if !errors.Is(err, partitions.ErrUnavailable) {
			t.Errorf("on a fenced broker: %v", err)
		}
	}
	c.must(q.submit(b, queues.Request{Op: queues.OpDescribe}).Err)
}

// A partition takes a turn every few seconds for a queue that has been idle for a minute, and none without queues.
func TestIdleQueuesNeedNoTicks(t *testing.T) {
	turns := map[id.Partition]int{}
	c := newQueueCluster(t, 1, func(o *Options) {
		o.Watch = func(r *replica.Replica) { turns[r.Describe().Partition]++ }
	})
	b := c.brokers[0]
	plain := at(c.createPinned("plain", 1, b), 0)
	q := c.newTestQueue(b)
	b.produce(q.p, "a")
	q.acknowledge(b, acksOf(q.acquire(b, 1, "0-0/1"), queues.AckAccept))
	c.pass(time.Minute)
	clear(turns)
	c.pass(10 * time.Second)
	if turns[plain] != 0 || turns[q.p] < 2 || turns[q.p] > 3 {
		t.Errorf("in 10 s: %d turns without a queue, and %d with one", turns[plain], turns[q.p])
	}
}

// The state of queues is in checkpoints on disk, and moves to a new replica in a snapshot.
func TestLargeQueueStateMoves(t *testing.T) {
	testenv.Long(t)
	c := newWALCluster(t, 4, Limits{})
	for _, b := range c.brokers {
		b.node.shared.check = false // it visits every range in every turn
	}
	// The fourth request of this size takes the state from just below the limit to well above it.
	const records = 9000
	leader := c.leader(c.p)
	for range 2 * records / 1000 {
		c.must(await(c.testCluster, func(done func(partitions.ProduceAnswer)) {
			leader.node.Router().Produce(c.p, partitions.Produce{
				Batch: sameKeyBatch(t, 1000), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
			}, done)
		}).Err)
	}
	var q *testQueue
	var held queues.Answer
	for _, name := range []string{"first", "second"} {
		q = &testQueue{testCluster: c.testCluster, name: name, p: c.p}
		q.open()
		q.start()
		q.set(catalog.QueueDeadLetterTopic, "missing", catalog.QueueMaxLocks, "10000", catalog.QueueLockDuration, "3600000")
		held = q.acquire(leader, 1, "0-0/1")
		for a := q.submit(leader, acquireRequest(records)); a.Acquired != nil; a = q.submit(leader, acquireRequest(records)) {
			var acks []queues.Ack
			for at := a.Acquired[0].First; at < a.Acquired[0].Next; at++ {
				acks = append(acks, queues.Ack{
					Span: span(at, at+1), Type: queues.AckReject, Lock: a.Lock, Reason: fmt.Sprintf("%256d", at),
				})
			}
			q.acknowledge(leader.other(), acks)
		}
	}
	want := *q.describe()
	c.compact(c.brokers[1:]...)

	newcomer, largest := c.brokers[0], uint32(0)
	c.lose = func(_, to id.Node, frame []byte) bool {
		if kind, r, _ := openFrame(frame); kind == frameChunk && to == newcomer.id {
			piece, _ := r.chunk()
			largest = max(largest, piece.size)
		}
		return false
	}
	c.assign(c.brokers[:3]...)
	if largest < queues.MaxStateBytes {
		t.Fatalf("the largest frame for the new replica had %d bytes, so it got no full snapshot", largest)
	}
	newcomer.stop()
	newcomer.startAgain()
	q.transfer(newcomer)
	if got := *q.describe(); got.Dead != want.Dead || got.Locked != 1 || got.Totals != want.Totals {
		t.Errorf("got %+v, want %+v", got, want)
	}
	q.acknowledge(newcomer, acksOf(held, queues.AckAccept))
}

func TestExpiredMemberLosesItsLocks(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	b := c.brokers[0]
	q := c.newTestQueue(c.brokers[1])
	q.set(catalog.QueueLockDuration, "3600000", catalog.QueueSessionTimeout, "45000")
	b.produce(q.p, "a", "b")
	joined := await(c, func(done func(groups.Answer)) {
		b.node.Router().Coordinate(&groups.ShareBeat{Group: q.name, Member: "silent", Topics: []id.Topic{"jobs"}}, done)
	})
	c.must(joined.Refused())
	for i, member := range []string{"silent", "other"} {
		req := acquireRequest(1)
		req.Holder = queues.Holder{Member: queues.MemberHash(member), Session: 1}
		q.expect(q.submit(b, req), fmt.Sprintf("%d-%d/1", i, i))
	}
	c.pass(40 * time.Second)
	waiting, _ := q.park(b, acquireRequest(10))
	q.expect(q.await(waiting), "0-0/2")
}

// A leader that finds damage transfers leadership, and the next one delivers the records from its
// own log.
func TestQueueReadFindsDamage(t *testing.T) {
	c := newQueueCluster(t, 3, func(o *Options) { o.Replicas.TailBytes = 1 })
	q := c.newTestQueue(c.brokers...)
	old := c.leader(q.p)
	for _, value := range []string{"a", "b", "c"} {
		old.produce(q.p, value)
	}
	c.pass(time.Second)
	old.memoryOf(q.p).corruptBatches(0, 1)
	if a := q.submit(old, acquireRequest(10)); !errors.Is(a.Err, partitions.ErrNotReady) || a.Acquired != nil {
		t.Fatalf("got %v, acquired %v", a.Err, a.Acquired)
	}
	c.until("another replica leads", func() bool { return c.leader(q.p) != old })
	if got := values(t, q.acquire(old.other(), 10, "0-2/1").Batches); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got records %q", got)
	}
	c.awaitRepair(old, q.p, old.node.router.find(q.p).replica)
}

func TestMemberAcknowledgementsOutlastAnElection(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	old := c.leader(q.p)
	sender := old.other()
	old.produce(q.p, "a", "b")
	req := acquireRequest(2)
	req.Holder = queues.Holder{Member: 7, Session: 1}
	q.expect(q.submit(sender, req), "0-1/1")
	accept := func(offset id.Offset) queues.Answer {
		acks := []queues.Ack{{Span: span(offset, offset+1), Type: queues.AckAccept}}
		return q.submit(sender, queues.Request{Op: queues.OpAcknowledge, Holder: req.Holder, Acks: acks})
	}
	old.kill()
	if a := accept(0); a.Err != nil || !a.Acked || a.AckErrs != nil {
		t.Errorf("during an election: %+v", a)
	}
	sender.other().kill()
	c.pass(5 * time.Second)
	if a := accept(1); a.Err == nil || errors.Is(a.Err, partitions.ErrOutcomeUnknown) || a.Acked {
		t.Errorf("without a quorum: %+v", a)
	}
}

func TestIdleWorkersDoNotThrottleProducers(t *testing.T) {
	const forwards = 4
	c := newQueueCluster(t, 2, func(o *Options) { o.Limits.Forwards = forwards })
	sender := c.brokers[0]
	q := c.newTestQueue(c.brokers[1])
	for range forwards * queueWaitsPerForward {
		q.park(sender, acquireRequest(1))
	}
	req := acquireRequest(1)
	req.Until = c.in(time.Hour)
	if err := q.submit(sender, req).Err; !errors.Is(err, partitions.ErrThrottled) {
		t.Errorf("one more wait: %v", err)
	}
	c.must(sender.produce(q.p, "a").Err)
	q.park(sender, req) // it takes the place of the one that got the record
}

func TestAbandonedRequestOnlyRetriesItsAcknowledgements(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	old := c.leader(q.p)
	sender := old.other()
	old.produce(q.p, "a", "b")
	req := acquireRequest(1)
	req.Holder, req.Queue = queues.Holder{Member: 7, Session: 1}, q.describe().Queue
	q.expect(q.submit(sender, req), "0-0/1")

	old.kill()
	req.Acks = []queues.Ack{{Span: span(0, 1), Type: queues.AckAccept}}
	var resp *queues.Answer
	giveUp := sender.node.router.Queue(q.p, req, func(a queues.Answer) { resp = &a })
	giveUp()
	c.until("the request is answered", func() bool { return resp != nil })
	if !resp.Acked || resp.AckErrs != nil || resp.Acquired != nil {
		t.Errorf("got %+v", resp)
	}
}
