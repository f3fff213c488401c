package actors

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// produceIn writes a record that is due after a delay.
func (q *testQueue) produceIn(b *testBroker, d time.Duration) {
	q.t.Helper()
	builder := batch.NewBuilder(batch.None)
	builder.Append(b.node.Router().Now().Time+id.Timestamp(d.Milliseconds()), nil, []byte("job"), nil)
	built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	q.must(err)
	q.must(await(q.testCluster, func(done func(partitions.ProduceAnswer)) {
		p := partitions.Produce{Batch: built, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
		b.node.Router().Produce(q.p, p, done)
	}).Err)
}

func TestScheduledRecordLetsThePartitionSleepAndArrivesOnTime(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	q := &testQueue{testCluster: r.testCluster, name: "mail", p: r.p}
	q.set(catalog.QueueSchedule, catalog.ScheduleByTimestamp)
	q.open()
	q.start()
	q.acknowledge(r.lead, acksOf(q.acquire(r.lead, 1, "0-0/1"), queues.AckAccept))
	const delay = 40*time.Second + 7*time.Millisecond
	req, due := acquireRequest(1), r.in(delay)
	req.Queue, req.Until = q.id, due+time.Minute
	q.produceIn(r.lead, delay)
	var (
		got  responses[queues.Answer]
		late time.Duration
	)
	r.lead.node.Router().Queue(q.p, req, func(a queues.Answer) {
		late = r.in(0) - due
		got.take(a)
	})
	r.pass(10 * time.Second)
	if r.staysQuiet(29 * time.Second); len(got.all) > 0 {
		t.Fatalf("before the due time: %+v", got.all)
	}
	r.pass(2 * time.Second)
	if q.expect(got.only(t), "1-1/1"); late < -time.Millisecond || late > 5*time.Millisecond {
		t.Errorf("the record arrived %v after its due time", late)
	}
}

var sampleZones = []queues.Zone{{Span: span(1, 5), Count: 2, Cursor: queues.Cursor{Time: 0x51, Offset: 3}, Latest: 0x52}}

func scheduleFrames(p id.Partition) []namedFrame {
	request := requestFrame(3, p, &queueRequest{req: queues.Request{Op: queues.OpReset, Queue: 0x41, Zones: sampleZones}}, 0)
	setNumber(request, 0x31)
	return []namedFrame{{"request 34 with zones", request}, {"answer 34 with a schedule", queueHead.queued(sampleSchedule)}}
}

var sampleSchedule = queues.Answer{Term: 4, Status: &queues.Status{Queue: 0x41, Started: true, Schedule: &queues.ScheduleStatus{
	Scheduled: 2, NextDue: 0x53, Head: 9, Delay: time.Second, HeldBytes: 0x54, Blocked: "a clock", Zones: sampleZones,
}}}

func TestScheduleFramesKeepEveryField(t *testing.T) {
	req := queues.Request{Op: queues.OpReset, Queue: 0x41, Offset: 9, Zones: sampleZones}
	r := frameReader{rest: appendQueueRequest(nil, &req, 0)}
	size := len(r.rest)
	got, err := r.queueRequest(0)
	if diff := cmp.Diff(req, got); err != nil || diff != "" || size != queueRequestSize(&req) {
		t.Errorf("request of %d bytes: %v (-sent +received):\n%s", size, err, diff)
	}
	a, err := decodeQueued(queueHead.queued(sampleSchedule), 0)
	if diff := cmp.Diff(sampleSchedule, a); err != nil || diff != "" {
		t.Errorf("answer: %v (-sent +received):\n%s", err, diff)
	}
}
