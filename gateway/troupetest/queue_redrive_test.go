package troupetest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

type redriven struct {
	Redriven, Copied, Missing, Compacted, Skipped int64
	Err                                           protocol.Code
}

// wantRedrive runs a redrive until it is done or fails, and returns the number of steps.
func (q *queueConn) wantRedrive(missing protocol.Missing, want redriven) (steps int) {
	q.t.Helper()
	q.awaitDeadLetters()
	var got redriven
	for r, done := (&protocol.RedriveQueueRequest{Queue: q.queue, Missing: missing}), false; !done; steps++ {
		resp := roundTrip[*protocol.RedriveQueueResponse](q, r)
		got = redriven{
			Redriven: got.Redriven + resp.Redriven, Copied: got.Copied + resp.Copied, Missing: got.Missing + resp.Missing,
			Compacted: got.Compacted + resp.Compacted, Skipped: got.Skipped + resp.Skipped,
		}
		r.Cursor, done = resp.Cursor, resp.Done
		if resp.Err != nil {
			got.Err, done = resp.Err.Code, true
			q.t.Log(resp.Err)
		}
	}
	if got != want {
		q.t.Fatalf("redrive: %+v, want %+v", got, want)
	}
	return steps
}

// awaitDeadLetters waits until the queue knows that its dead letters are written, which is after they
// become readable. A redrive in between makes it write the remaining ones again.
func (q *queueConn) awaitDeadLetters() {
	q.t.Helper()
	pending := func(p protocol.QueuePartition) bool { return p.Dead > 0 }
	for deadline := time.Now().Add(hangTimeout); slices.ContainsFunc(q.describe(), pending); {
		if time.Now().After(deadline) {
			q.t.Fatalf("dead letters are still pending: %+v", q.describe())
		}
	}
}

func (q *queueConn) produce(topic string, partition int32, n int, headers func(i int) []batch.RecordHeader) {
	q.t.Helper()
	builder := batch.NewBuilder(batch.None)
	for i := range n {
		builder.Append(1, nil, nil, headers(i))
	}
	b, _ := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	q.append(topic, partition, b)
}

func (q *queueConn) append(topic string, partition int32, b []byte) {
	q.t.Helper()
	resp := roundTrip[*protocol.ProduceResponse](q, &protocol.ProduceRequest{
		Topic: topic, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: partition, Batch: b, ExpectEnd: protocol.NoOffset}},
	})
	if err := resp.Partitions[0].Err; err != nil {
		q.t.Fatal(err)
	}
}

func noHeaders(int) []batch.RecordHeader { return nil }

func testRedrive(t *testing.T, q *queueConn, c *client.Client) {
	const dead = "redrive.dead"
	enqueue(t, c, q.queue, 0, "a", "b")
	q.create(q.queue, deadLettersTo(dead))
	other := &queueConn{q.hostile, "redrive.other"}
	other.create(q.queue, deadLettersTo(dead))
	q.produce(dead, 0, 1, noHeaders)
	other.settle(protocol.AckReject, other.take(2)...)
	jobs := q.take(2)
	q.settle(protocol.AckAccept, jobs[0])
	q.settle(protocol.AckReject, jobs[1])
	consume(t, c, dead, 4)

	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1})
	again := q.take(1)
	if again[0].value != "b" || again[0].deliveries != 1 {
		t.Errorf("%+v", again)
	}
	q.settle(protocol.AckAccept, again...)
	q.wantRedrive(protocol.MissingKeep, redriven{})

	// A cursor cannot pass letters that no step has read.
	roundTrip[*protocol.RedriveQueueResponse](q, &protocol.RedriveQueueRequest{
		Queue: other.queue, Cursor: []protocol.RedriveRange{{Next: 3, End: 4}},
	})
	wantJobs(t, other.take(2), "a", "b")
	for _, info := range roundTrip[*protocol.ListQueuesResponse](q, &protocol.ListQueuesRequest{}).Queues {
		if strings.HasPrefix(info.Queue, catalog.RedrivePrefix) {
			t.Errorf("the list has %s", info.Queue)
		}
	}
	roundTrip[*protocol.DeleteQueueResponse](q, &protocol.DeleteQueueRequest{Queue: q.queue})
	q.wantRejected(&protocol.DescribeQueueRequest{Queue: catalog.RedrivePrefix + q.queue}, protocol.CodeUnknownQueue, "")

	// A new queue with the same name redrives only its own letters.
	q.create(q.queue, deadLettersTo(dead))
	jobs = q.take(2)
	q.settle(protocol.AckReject, jobs[0])
	q.settle(protocol.AckAccept, jobs[1])
	consume(t, c, dead, 5)
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1})
	wantJobs(t, q.take(1), "a")
}

func testRedriveMissing(t *testing.T, q *queueConn, c *client.Client) {
	const dead = "missing.dead"
	enqueue(t, c, q.queue, 0, "a", "b", "c")
	q.create(q.queue, deadLettersTo(dead))
	q.settle(protocol.AckReject, q.take(3)...)
	consume(t, c, dead, 3)
	roundTrip[*protocol.DeleteRecordsResponse](q, &protocol.DeleteRecordsRequest{
		Partitions: []protocol.DeletePartition{{Topic: q.queue, Before: 2}},
	})
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1, Missing: 2})
	q.wantRedrive(protocol.MissingKeep, redriven{Missing: 2})
	q.wantRedrive(protocol.MissingCopy, redriven{Copied: 2})
	q.wantRedrive(protocol.MissingCopy, redriven{})
	jobs := q.take(3)
	wantJobs(t, jobs, "a", "b", "c")

	// The offsets of these letters mean other records in a new topic with the same name.
	q.settle(protocol.AckReject, jobs...)
	consume(t, c, dead, 6)
	roundTrip[*protocol.DeleteTopicResponse](q, &protocol.DeleteTopicRequest{Topic: q.queue})
	createTopic(t, c, q.queue, 1, nil)
	q.produce(q.queue, 0, 10, noHeaders)
	q.settle(protocol.AckAccept, q.take(10, q.queue)...)
	q.wantRedrive(protocol.MissingDiscard, redriven{Missing: 3})
	q.wantRedrive(protocol.MissingCopy, redriven{})
}

func testRedriveCompacted(t *testing.T, q *queueConn, c *client.Client, b *troupetest.Broker) {
	const topic, dead = "compacted.jobs", "compacted.dead"
	createTopic(t, c, topic, 1, map[string]string{"cleanup.policy": "compact,delete"})
	enqueue(t, c, topic, 0, "a1", "b1", "a2")
	q.create(topic, deadLettersTo(dead))
	jobs := q.take(3)
	q.settle(protocol.AckReject, jobs[:2]...)
	consume(t, c, dead, 2)
	if err := b.Compact(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1, Missing: 1, Compacted: 1})
	q.wantRedrive(protocol.MissingCopy, redriven{Missing: 1, Compacted: 1})
	jobs = q.take(1)
	wantJobs(t, jobs, "b1")

	// No copy is produced for an original below the log start either, or into a new topic with the name.
	q.settle(protocol.AckReject, jobs...)
	consume(t, c, dead, 3)
	if _, err := c.DeleteRecords(t.Context(), topic, map[int32]client.Offset{0: 2}); err != nil {
		t.Fatal(err)
	}
	q.wantRedrive(protocol.MissingCopy, redriven{Missing: 2, Compacted: 2})
	if end := q.describe()[0].HighWatermark; end != 3 {
		t.Errorf("the topic ends at %d, want 3", end)
	}
	roundTrip[*protocol.DeleteTopicResponse](q, &protocol.DeleteTopicRequest{Topic: topic})
	createTopic(t, c, topic, 1, map[string]string{"cleanup.policy": "compact"})
	roundTrip[*protocol.AlterQueueResponse](q, &protocol.AlterQueueRequest{Queue: q.queue, AddTopics: []string{topic}})
	q.wantRedrive(protocol.MissingCopy, redriven{Missing: 2, Compacted: 2})
	q.wantRedrive(protocol.MissingDiscard, redriven{Missing: 2, Compacted: 2})
	q.wantRedrive(protocol.MissingKeep, redriven{})
}

// One partition reaches its limit in the middle of a step. Its letters wait, and those of the other
// partition are not repeated.
func testRedriveLimit(t *testing.T, q *queueConn, b *troupetest.Broker) {
	const dead, letters, free = "limit.dead", 2500, 600
	q.produce(q.queue, 0, queues.MaxUnfinished+letters, noHeaders)
	q.produce(q.queue, 1, letters, noHeaders)
	q.create(q.queue, deadLettersTo(dead))
	reset := func(partition int32, unfinished ...protocol.OffsetSpan) {
		roundTrip[*protocol.ResetQueueResponse](q, &protocol.ResetQueueRequest{
			Queue: q.queue, Topic: q.queue, Partitions: []int32{partition}, To: protocol.ResetOffset, Offset: 1 << 20,
			Unfinished: unfinished,
		})
	}
	reset(0, protocol.OffsetSpan{First: letters, Next: letters + queues.MaxUnfinished - free})
	reset(1)
	state := b.Inside().Catalog()
	topic := q.describe()[0].TopicID
	q.produce(dead, 0, letters, func(i int) []batch.RecordHeader {
		d := queues.DeadLetter{Topic: id.Topic(q.queue), TopicID: topic, Partition: int32(i % 2), Offset: id.Offset(i), Queue: q.queue}
		d.Cluster, d.QueueID = state.Cluster, state.QueueID(q.queue, topic)
		return d.AppendHeaders(nil)
	})
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1500, Err: protocol.CodeQueueLimit})
	reset(0)
	reset(1)
	if steps := q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1000}); steps != 2 {
		t.Errorf("%d steps", steps)
	}
	if p := q.describe(); !slices.Equal([]int64{p[0].Waiting, p[1].Waiting}, []int64{750, 250}) {
		t.Errorf("%+v", p)
	}
}

func TestRedrivePositionSurvivesARestart(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, q := b.Client(t), queueAt(t, b, "mail")
	enqueue(t, c, "jobs", 0, "a")
	q.create("jobs", deadLettersTo("dead"))
	q.settle(protocol.AckReject, q.take(1)...)
	consume(t, c, "dead", 1)
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 1})
	q.settle(protocol.AckAccept, q.take(1)...)
	b.Restart(t)
	if result, err := c.RedriveQueue(t.Context(), "mail", protocol.MissingKeep); err != nil || result.Redriven != 0 {
		t.Errorf("%+v, %v", result, err)
	}
}
