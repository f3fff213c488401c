package actors

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func sameKeyBatch(t *testing.T, records int) []byte {
	b := batch.NewBuilder(batch.None)
	for range records {
		b.Append(1, []byte("key"), []byte("value"), nil)
	}
	built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return built
}

// useDeadLetters creates the queue's dead-letter topic on a broker.
func (q *testQueue) useDeadLetters(on *testBroker) id.Partition {
	dead := at(q.createPinned("dead", 1, on), 0)
	q.alter(dead.Topic, catalog.DeadLettersEnable, "true")
	q.set(catalog.QueueDeadLetterTopic, "dead", catalog.QueueCopyRecords, "true")
	return dead
}

// reject produces records, and rejects them.
func (q *testQueue) reject(values ...string) {
	q.t.Helper()
	b := q.leader(q.p)
	a := b.produce(q.p, values...)
	q.must(a.Err)
	want := fmt.Sprintf("%d-%d/1", a.Base, int(a.Base)+len(values)-1)
	q.acknowledge(b, acksOf(q.acquire(b, int32(len(values)), want), queues.AckReject))
}

// expectLetters waits until no record is dead, and checks the dead letters, written as "offset=value".
func (q *testQueue) expectLetters(dead id.Partition, want string) {
	q.t.Helper()
	q.until("the dead letters are written", func() bool { return q.describe().Dead == 0 })
	var got []string
	for _, b := range q.leader(dead).fetch(dead, 0).Batches {
		records, err := batch.Decode(nil, b, 1<<30)
		q.must(err)
		for _, r := range records {
			d, _, ok := queues.ParseDeadLetter(r.Headers)
			if !ok || d.Topic != "jobs" || d.TopicID != q.p.Topic || d.Partition != q.p.Number || d.Queue != q.name {
				q.t.Errorf("invalid dead letter %+v", d)
			}
			if d.Copy != queues.CopyComplete {
				r.Value = []byte(d.Copy)
			}
			got = append(got, fmt.Sprintf("%d=%s", d.Offset, r.Value))
		}
	}
	if strings.Join(got, " ") != want {
		q.t.Fatalf("got dead letters %q, want %q", got, want)
	}
}

// expectProblem waits until a broker, the cluster's status and the queue's status name a cause.
func (q *testQueue) expectProblem(cause string) {
	q.t.Helper()
	names := func(p string) bool {
		return strings.HasPrefix(p, `queue "mail", topic jobs, partition 0: `) && strings.Contains(p, cause)
	}
	b := q.leader(q.p)
	q.until("reported: "+cause, func() bool {
		return slices.ContainsFunc(b.other().node.Cluster().Nodes[b.id-1].Problems, names)
	})
	if s := q.describe(); s.Dead == 0 || !strings.Contains(s.Problem, cause) {
		q.t.Fatalf("got %+v, want dead records and a problem with %q", s, cause)
	}
}

func (q *testQueue) expectNoProblem() {
	q.t.Helper()
	q.pass(2 * time.Second)
	for _, b := range q.brokers {
		if problems := b.node.Problems(); len(problems) > 0 {
			q.t.Fatalf("broker %d has problems: %q", b.id, problems)
		}
	}
}

func TestDeadLettersWaitForTheirTopic(t *testing.T) {
	var log bytes.Buffer
	c := newQueueCluster(t, 2, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	q, host := c.newTestQueue(c.brokers[0]), c.brokers[1]
	q.set(catalog.QueueDeadLetterTopic, "dead", catalog.QueueCopyRecords, "true")
	q.reject("a", "b")
	q.expectProblem("does not exist")

	dead := at(c.createPinned("dead", 1, host), 0)
	q.expectProblem("set errors.deadletterqueue.group.enable=true")

	c.alter(dead.Topic, "max.message.bytes", "100")
	c.alter(dead.Topic, catalog.DeadLettersEnable, "true")
	q.expectProblem("max.message.bytes is 100")

	q.set(catalog.QueueDeadLetterTopic, "other") // or compaction is refused
	c.alter(dead.Topic, "cleanup.policy", "compact")
	q.set(catalog.QueueDeadLetterTopic, "dead") // as the restore of an earlier release's queue may
	c.alter(dead.Topic, "max.message.bytes", "1000")
	q.expectProblem("has no key")

	host.setFreeMiB(1)
	c.pass(2 * time.Second)
	c.alter(dead.Topic, "cleanup.policy", "delete")
	q.expectProblem("/memory")

	host.setFreeMiB(1000)
	q.expectLetters(dead, "0=a 1=b")
	q.expectNoProblem()
	for _, line := range []string{"dead letters are delayed", "dead letters recovered"} {
		if n := strings.Count(log.String(), line); n != 1 {
			t.Errorf("%q was logged %d times", line, n)
		}
	}

	host.kill()
	q.reject("c")
	c.until("reported", func() bool { return len(c.brokers[0].node.routing.published.Load().deadLetterProblems()) == 1 })
	host.startAgain()
	q.expectLetters(dead, "0=a 1=b 2=c")
	q.expectNoProblem()
}

func TestDeadLetterProblemEndsWithItsCause(t *testing.T) {
	for name, fix := range map[string]func(*testQueue){
		"setting removed": func(q *testQueue) { q.set(catalog.QueueDeadLetterTopic, "") },
		"queue deleted":   func(q *testQueue) { q.must(q.brokers[0].changeQueues(catalog.DeleteQueue{Name: q.name})) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newQueueCluster(t, 2, nil)
			q := c.newTestQueue(c.brokers[0])
			q.set(catalog.QueueDeadLetterTopic, "dead")
			q.reject("a")
			q.expectProblem("does not exist")
			fix(q)
			q.expectNoProblem()
		})
	}
}

func TestNewLeaderWritesDeadLetters(t *testing.T) {
	c := newQueueCluster(t, 3, nil)
	q := c.newTestQueue(c.brokers...)
	q.set(catalog.QueueDeadLetterTopic, "dead", catalog.QueueCopyRecords, "true")
	q.reject("a", "b")
	q.expectProblem("does not exist")
	old := c.leader(q.p)
	old.kill()
	b := c.leader(q.p)
	c.until("the new leader reports the problem", func() bool { return b.node.router.find(q.p).queueState.Stall.Load() != nil })
	old.startAgain()
	q.expectLetters(q.useDeadLetters(b), "0=a 1=b")
	q.expectNoProblem()
}

func TestLostResponseDuplicatesNoDeadLetter(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	b := c.brokers[0]
	q := c.newTestQueue(b)
	dead := q.useDeadLetters(c.brokers[1])
	loseResponse := func() {
		c.lose = func(_, to id.Node, frame []byte) bool {
			if kind, what := kindOf(frame); to == b.id && kind == frameResponse && what == reqProduce {
				c.lose = nil
				return true
			}
			return false
		}
	}
	q.reject("a")
	q.expectLetters(dead, "0=a")
	loseResponse()
	q.reject("b", "c")
	q.reject("d")
	q.expectLetters(dead, "0=a 1=b 2=c 3=d")

	// An earlier record dies meanwhile. Its dead letter must not be mistaken for the retry.
	b.produce(q.p, "e")
	held := q.acquire(b, 1, "4-4/1")
	loseResponse()
	q.reject("f")
	q.acknowledge(b, acksOf(held, queues.AckReject))
	q.expectLetters(dead, "0=a 1=b 2=c 3=d 5=f 4=e 5=f")
}

func TestRedriveDuringAWriteLosesNoDeadLetter(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	b := c.brokers[1]
	q := c.newTestQueue(b)
	dead := q.useDeadLetters(c.brokers[0])
	q.reject("a")
	q.expectLetters(dead, "0=a")
	c.hold = func(_, _ id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return kind == frameResponse && what == reqProduce
	}
	q.reject("b")
	c.hold = nil
	b.node.router.Queue(q.p, queues.Request{
		Op: queues.OpRedrive, Queue: q.describe().Queue, Spans: []queues.Span{{First: 1, Next: 2}},
	}, func(a queues.Answer) { q.must(a.Err) })
	q.acknowledge(b, acksOf(q.acquire(b, 1, "1-1/1"), queues.AckReject))
	c.releaseHeld()
	q.expectLetters(dead, "0=a 1=b 1=b")
}

func TestShutdownDuplicatesNoDeadLetter(t *testing.T) {
	c := newQueueCluster(t, 2, nil)
	b := c.brokers[1]
	q := c.newTestQueue(b)
	dead := q.useDeadLetters(c.brokers[0])
	q.reject("a")
	q.expectLetters(dead, "0=a")
	c.hold = func(_, _ id.Node, frame []byte) bool {
		kind, what := kindOf(frame)
		return kind == frameResponse && what == reqProduce
	}
	q.reject("b")
	if len(c.held) != 1 {
		t.Fatalf("%d responses are held, want that to the dead letter", len(c.held))
	}
	c.After(time.Second, c.releaseHeld)
	b.stop()
	c.hold = nil
	b.startAgain()
	q.expectLetters(dead, "0=a 1=b")
}

func TestDeadLettersFollowTheTopicsSettings(t *testing.T) {
	c := newQueueCluster(t, 1, func(o *Options) { o.Replicas.Producers = 1 })
	b := c.brokers[0]
	q := &testQueue{testCluster: c, name: "mail", p: at(c.createPinned("jobs", 5, b), 4)}
	q.open()
	q.start()
	dead := at(c.createPinned("dead", 3, b), 1)
	c.alter(dead.Topic, catalog.DeadLettersEnable, "true")
	c.alter(dead.Topic, "max.message.bytes", "700")
	c.alter(dead.Topic, "compression.type", "lz4")
	q.set(catalog.QueueDeadLetterTopic, "dead", catalog.QueueCopyRecords, "true")
	q.reject("a", strings.Repeat("x", 700), "c", "d")
	c.run() // the batches follow each other without a pause
	if s := q.describe(); s.Totals.DeadLettered != 4 {
		t.Errorf("got %+v", s)
	}
	for _, stored := range b.fetch(dead, 0).Batches {
		if h, _ := batch.ParseHeader(stored); h.Codec() != batch.LZ4 {
			t.Errorf("a batch has codec %v", h.Codec())
		}
	}

	// Another queue's writer makes the partition forget the producer of the first.
	other := &testQueue{testCluster: c, name: "other", p: q.p}
	other.open()
	other.start()
	other.set(catalog.QueueDeadLetterTopic, "dead")
	other.acknowledge(b, acksOf(other.acquire(b, 1, "0-0/1"), queues.AckReject))
	q.reject("e")
	if s := q.describe(); s.Totals.DeadLettered != 5 || b.fetch(dead, 0).HighWatermark != 6 {
		t.Errorf("got %+v", s)
	}
}

func TestDeadLettersOfRemovedRecords(t *testing.T) {
	c := newQueueCluster(t, 1, nil)
	b := c.brokers[0]
	q := c.newTestQueue(b)
	q.set(catalog.QueueDeadLetterTopic, "dead", catalog.QueueCopyRecords, "true")
	q.reject("a")
	q.reject("b", strings.Repeat("x", 2000))
	c.must(await(c, func(done func(partitions.DeleteAnswer)) {
		b.node.Router().DeleteRecords(q.p, partitions.DeleteRecords{Before: 1}, done)
	}).Err)
	dead := at(c.createPinned("dead", 1, b), 0)
	c.alter(dead.Topic, "max.message.bytes", "1000")
	c.alter(dead.Topic, catalog.DeadLettersEnable, "true")
	q.expectLetters(dead, "0=deleted 1=b 2=too-large")
}
