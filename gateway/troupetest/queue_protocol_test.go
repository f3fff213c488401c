package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/testenv"

	"github.com/google/go-cmp/cmp"
)

// queueConn speaks the native protocol about one queue, without the client's retries.
type queueConn struct {
	*hostile
	queue string
}

// job is a record that was delivered.
type job struct {
	protocol.Ack
	value      string
	deliveries int32
}

func queueAt(t *testing.T, b *troupetest.Broker, queue string) *queueConn {
	return &queueConn{connectWithHello(t, b), queue}
}

func roundTrip[R protocol.Message](q *queueConn, m protocol.Message) R {
	q.t.Helper()
	q.request(m)
	body, brokerErr := q.receive()
	if brokerErr != nil {
		q.t.Fatalf("%v: %v", m.API(), brokerErr)
	}
	resp := m.API().NewResponse()
	if err := body.Decode(resp); err != nil {
		q.t.Fatal(err)
	}
	return resp.(R)
}

func (q *queueConn) wantRejected(m protocol.Message, code protocol.Code, text string) {
	q.t.Helper()
	q.request(m)
	if e := q.wantError(code); !strings.Contains(e.Message, text) {
		q.t.Errorf("%v does not mention %q", e, text)
	}
}

func (q *queueConn) create(topic string, settings map[string]string) protocol.QueueInfo {
	q.t.Helper()
	r := &protocol.CreateQueueRequest{Queue: q.queue, Topics: []string{topic}, Settings: settings}
	return roundTrip[*protocol.CreateQueueResponse](q, r).QueueInfo
}

func (q *queueConn) describe() []protocol.QueuePartition {
	q.t.Helper()
	return roundTrip[*protocol.DescribeQueueResponse](q, &protocol.DescribeQueueRequest{Queue: q.queue}).Partitions
}

func jobsOf(t testing.TB, resp *protocol.AcquireResponse) (jobs []job) {
	for _, d := range resp.Deliveries {
		var records []batch.Record
		for _, b := range d.Batches {
			var err error
			if records, err = new(batch.Decompressor).Decode(records, b, batch.MaxBytes); err != nil {
				t.Fatal(err)
			}
		}
		for _, a := range d.Acquired {
			i := slices.IndexFunc(records, func(r batch.Record) bool { return r.Offset == a.Offset })
			for _, r := range records[i : i+int(a.Count)] {
				jobs = append(jobs, job{value: string(r.Value), deliveries: a.Deliveries, Ack: protocol.Ack{
					Topic: d.Topic, Partition: d.Partition, QueueID: d.QueueID, Lock: d.Lock, Offset: r.Offset, Count: 1,
				}})
			}
		}
	}
	return jobs
}

// take acquires exactly n records.
func (q *queueConn) take(n int, topics ...string) (jobs []job) {
	q.t.Helper()
	for len(jobs) < n {
		r := &protocol.AcquireRequest{Queue: q.queue, Topics: topics, MaxRecords: int32(n - len(jobs)), WaitMillis: 20_000}
		resp := roundTrip[*protocol.AcquireResponse](q, r)
		if len(resp.Deliveries) == 0 {
			q.t.Fatalf("only %d of %d records came", len(jobs), n)
		}
		jobs = append(jobs, jobsOf(q.t, resp)...)
	}
	if len(jobs) > n {
		q.t.Fatalf("%d records came, but only %d were asked for", len(jobs), n)
	}
	return jobs
}

func acksOf(kind protocol.AckType, jobs ...job) (acks []protocol.Ack) {
	for _, j := range jobs {
		j.Type = kind
		acks = append(acks, j.Ack)
	}
	return acks
}

func codesOf(results []protocol.AckResult) []protocol.Code {
	codes := make([]protocol.Code, len(results))
	for i, r := range results {
		if r.Err != nil {
			codes[i] = r.Err.Code
		}
	}
	return codes
}

func (q *queueConn) acknowledge(acks ...protocol.Ack) []protocol.AckResult {
	q.t.Helper()
	return roundTrip[*protocol.AcknowledgeResponse](q, &protocol.AcknowledgeRequest{Queue: q.queue, Acks: acks}).Acks
}

func (q *queueConn) settle(kind protocol.AckType, jobs ...job) {
	q.t.Helper()
	for _, r := range q.acknowledge(acksOf(kind, jobs...)...) {
		if r.Err != nil {
			q.t.Fatal(r.Err)
		}
	}
}

func valuesOf(jobs []job) (values []string) {
	for _, j := range jobs {
		values = append(values, j.value)
	}
	slices.Sort(values)
	return values
}

func wantJobs(t *testing.T, jobs []job, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, valuesOf(jobs)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// enqueue produces values, each with its first byte as the key.
func enqueue(t *testing.T, c *client.Client, topic string, partition int32, values ...string) {
	t.Helper()
	var records []*client.Record
	for _, v := range values {
		records = append(records, (&client.Record{Topic: topic, Key: []byte(v[:1]), Value: []byte(v)}).ToPartition(partition))
	}
	if err := c.ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
}

func createTopic(t *testing.T, c *client.Client, name string, partitions int32, settings map[string]string) {
	t.Helper()
	if _, err := c.CreateTopic(t.Context(), name, partitions, settings); err != nil {
		t.Fatal(err)
	}
}

func TestQueueProtocol(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	for name, test := range map[string]func(*testing.T, *queueConn, *client.Client){
		"acks": testAcknowledgements, "excerpt": testExcerpt, "latest": testStartAtLatest, "age": testStartByAge,
		"default": func(t *testing.T, q *queueConn, _ *client.Client) { testDefaultStart(t, q, b) },
		"reset":   testResetAndDelete, "create": testCreateQueue,
		"late-age": testLateStartByAge, "redrive": testRedrive, "missing": testRedriveMissing,
		"limit":     func(t *testing.T, q *queueConn, _ *client.Client) { testRedriveLimit(t, q, b) },
		"compacted": func(t *testing.T, q *queueConn, c *client.Client) { testRedriveCompacted(t, q, c, b) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := b.Client(t)
			createTopic(t, c, name, 2, nil)
			test(t, queueAt(t, b, name), c) // the queue and its topic have the test's name
		})
	}
}

func testAcknowledgements(t *testing.T, q *queueConn, c *client.Client) {
	enqueue(t, c, q.queue, 0, "a", "b", "c")
	jobs := q.take(3, q.queue)
	a, b, released := jobs[0], jobs[1], jobs[2]
	q.settle(protocol.AckRelease, released)
	again := q.take(1)[0]
	if again.value != "c" || again.deliveries != 2 {
		t.Errorf("after a release: %+v", again)
	}
	foreign, late := b, acksOf(protocol.AckRelease, b)[0]
	foreign.QueueID, late.DelayMillis = foreign.QueueID+1000, 1<<62
	acks := slices.Concat(acksOf(protocol.AckAccept, released, a, a, foreign), acksOf(protocol.AckRenew, b), []protocol.Ack{late})
	results := q.acknowledge(acks...)
	want := []protocol.Code{protocol.CodeLockLost, 0, protocol.CodeInvalidRequest, protocol.CodeUnknownQueue, 0, protocol.CodeInvalidRequest}
	if got := codesOf(results); !slices.Equal(got, want) || results[4].LockMillis != 30_000 {
		t.Errorf("results %v, want %v; renewed for %d ms", got, want, results[4].LockMillis)
	}

	enqueue(t, c, q.queue, 1, "d")
	resp := roundTrip[*protocol.AcquireResponse](q, &protocol.AcquireRequest{
		Queue: q.queue, MaxRecords: 1, WaitMillis: 20_000, Acks: acksOf(protocol.AckAccept, again, b),
	})
	wantJobs(t, jobsOf(t, resp), "d")
	if got := codesOf(slices.Concat(resp.Acks, q.acknowledge(acksOf(protocol.AckAccept, b)...))); !slices.Equal(got,
		[]protocol.Code{0, 0, protocol.CodeRecordFinished}) {
		t.Errorf("with an Acquire, and then repeated: %v", got)
	}
	if p := q.describe(); p[0].Accepted != 3 || p[0].OldestAgeMillis != -1 || p[1].Locked != 1 || p[1].OldestAgeMillis < 0 {
		t.Errorf("%+v", p)
	}
}

func testExcerpt(t *testing.T, q *queueConn, _ *client.Client) {
	builder := batch.NewBuilder(batch.LZ4)
	for i := range 5000 {
		builder.Append(1, nil, fmt.Append(nil, "job ", i), nil)
	}
	b, _ := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	q.append(q.queue, 0, b)
	q.take(1, q.queue)
	resp := roundTrip[*protocol.AcquireResponse](q, &protocol.AcquireRequest{Queue: q.queue, MaxRecords: 2, WaitMillis: 20_000})
	wantJobs(t, jobsOf(t, resp), "job 1", "job 2")
	if n := len(resp.Deliveries[0].Batches[0]); n > 100 {
		t.Errorf("two records take %d bytes", n)
	}
}

func testStartAtLatest(t *testing.T, q *queueConn, c *client.Client) {
	enqueue(t, c, q.queue, 0, "old")
	q.append(q.queue, 1, batchAt(t, id.Timestamp(time.Now().Add(time.Minute).UnixMilli()), "old, but dated ahead"))
	// A bare queue is open but has started nowhere, as if no partition had had a leader.
	roundTrip[*protocol.CreateQueueResponse](q, &protocol.CreateQueueRequest{
		Queue: q.queue, Topics: []string{q.queue}, Settings: map[string]string{catalog.QueueOffsetReset: "latest"}, Bare: true,
	})
	roundTrip[*protocol.AddPartitionsResponse](q, &protocol.AddPartitionsRequest{Topic: q.queue, Partitions: 3})
	for opened := time.Now().UnixMilli(); time.Now().UnixMilli() == opened; {
	}
	q.append(q.queue, 0, batchAt(t, 1, "backdated"))
	enqueue(t, c, q.queue, 0, "after the backdated one")
	enqueue(t, c, q.queue, 1, "new")
	q.append(q.queue, 2, batchAt(t, 1, "in an added partition"))
	wantJobs(t, q.take(4), "after the backdated one", "backdated", "in an added partition", "new")
}

// The client that opens a queue decides its default start, also for partitions that another starts.
func testDefaultStart(t *testing.T, q *queueConn, b *troupetest.Broker) {
	q.append(q.queue, 0, batchAt(t, id.Timestamp(time.Now().UnixMilli()-1000), "old"))
	roundTrip[*protocol.CreateQueueResponse](q, &protocol.CreateQueueRequest{Queue: q.queue, Topics: []string{q.queue}, Bare: true})
	topic, started := b.Inside().Catalog().Topic(id.Topic(q.queue)).ID, make(chan error, 1)
	exchange.NewQueues(b.Inside(), queues.StartLatest).Start(q.queue, []id.TopicID{topic}, hangTimeout, func(err error) { started <- err })
	if err := <-started; err != nil || q.describe()[0].Waiting != 1 {
		t.Errorf("%+v, %v", q.describe()[0], err)
	}
}

func batchAt(t *testing.T, at id.Timestamp, value string) []byte {
	builder := batch.NewBuilder(batch.None)
	builder.Append(at, nil, []byte(value), nil)
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func testStartByAge(t *testing.T, q *queueConn, _ *client.Client) {
	now := time.Now()
	for _, age := range []time.Duration{2 * time.Hour, 30 * time.Minute} {
		q.append(q.queue, 0, batchAt(t, id.Timestamp(now.Add(-age).UnixMilli()), age.String()))
	}
	q.create(q.queue, map[string]string{catalog.QueueOffsetReset: "by_duration:PT1H"})
	wantJobs(t, q.take(1), "30m0s")
	if age := time.Duration(q.describe()[0].OldestAgeMillis) * time.Millisecond; age < 30*time.Minute || age > time.Hour {
		t.Errorf("the oldest record's age is %v", age)
	}
	r := &protocol.ResetQueueRequest{Queue: q.queue, To: protocol.ResetTime, Time: id.Timestamp(now.UnixMilli()), DryRun: true}
	if p := roundTrip[*protocol.ResetQueueResponse](q, r).Partitions[0]; p.Before != 1 || p.Offset != 2 || q.describe()[0].Start != 1 {
		t.Errorf("a dry run by time: %+v", p)
	}
}

func testLateStartByAge(t *testing.T, q *queueConn, _ *client.Client) {
	roundTrip[*protocol.CreateQueueResponse](q, &protocol.CreateQueueRequest{
		Queue: q.queue, Topics: []string{q.queue}, Settings: map[string]string{catalog.QueueOffsetReset: "by_duration:PT1H"}, Bare: true,
	})
	roundTrip[*protocol.AddPartitionsResponse](q, &protocol.AddPartitionsRequest{Topic: q.queue, Partitions: 3})
	opened := time.Now()
	for time.Now().UnixMilli() == opened.UnixMilli() {
	}
	q.append(q.queue, 0, batchAt(t, 1, "too old"))
	q.append(q.queue, 0, batchAt(t, id.Timestamp(opened.Add(-time.Hour).UnixMilli()), "young enough then"))
	q.append(q.queue, 2, batchAt(t, 1, "in an added partition"))
	wantJobs(t, q.take(2), "in an added partition", "young enough then")
}

func testResetAndDelete(t *testing.T, q *queueConn, c *client.Client) {
	enqueue(t, c, q.queue, 0, "a", "b", "c")
	enqueue(t, c, q.queue, 1, "d")
	q.create(q.queue, map[string]string{catalog.QueueOrder: "key"})
	jobs := q.take(4)
	q.wantRejected(&protocol.ResetQueueRequest{Queue: q.queue}, protocol.CodeQueueInUse, "(4)")
	q.wantRejected(&protocol.DeleteQueueRequest{Queue: q.queue}, protocol.CodeQueueInUse, "(4)")
	q.settle(protocol.AckAccept, jobs...)

	got := roundTrip[*protocol.ResetQueueResponse](q, &protocol.ResetQueueRequest{
		Queue: q.queue, Topic: q.queue, Partitions: []int32{0}, To: protocol.ResetOffset, Offset: 2,
		Unfinished: []protocol.OffsetSpan{{First: 0, Next: 1}},
	})
	if want := []protocol.ResetPartition{{Topic: q.queue, Before: 3, Offset: 2}}; !slices.Equal(got.Partitions, want) {
		t.Errorf("%+v, want %+v", got.Partitions, want)
	}
	wantJobs(t, q.take(2), "a", "c")

	roundTrip[*protocol.DeleteQueueResponse](q, &protocol.DeleteQueueRequest{Queue: q.queue, Force: true})
	q.wantRejected(&protocol.AcquireRequest{Queue: q.queue, Topics: []string{q.queue}, Existing: true, MaxRecords: 1},
		protocol.CodeUnknownQueue, "does not exist")
	if info := q.create(q.queue, nil); !cmp.Equal(info.Settings, map[string]string{
		catalog.QueueIsolationLevel: "read_committed", catalog.QueueBackoff: "1000", catalog.QueueDeliveryLimit: "12",
	}) {
		t.Errorf("the new queue inherits %v", info.Settings)
	}
	wantJobs(t, q.take(4), "a", "b", "c", "d")
	if codes := codesOf(q.acknowledge(acksOf(protocol.AckAccept, jobs[0])...)); codes[0] != protocol.CodeUnknownQueue {
		t.Errorf("an acknowledgement for the deleted queue: %v", codes)
	}
}

func testCreateQueue(t *testing.T, q *queueConn, c *client.Client) {
	topics := []string{q.queue}
	roundTrip[*protocol.CommitOffsetsResponse](q, &protocol.CommitOffsetsRequest{
		Group: "team", Epoch: -1, Offsets: []protocol.OffsetCommit{{Topic: q.queue}},
	})
	q.wantRejected(&protocol.CreateQueueRequest{Queue: "team", Topics: topics}, protocol.CodeOtherGroupKind, "consumer group")
	q.wantRejected(&protocol.AcquireRequest{Queue: "team", Topics: topics}, protocol.CodeOtherGroupKind, "consumer group")
	q.wantRejected(&protocol.AcquireRequest{Queue: "__redrive.x", Topics: topics}, protocol.CodeInvalidGroup, "reserved")
	q.wantRejected(&protocol.CreateQueueRequest{Queue: q.queue, Topics: []string{"none"}}, protocol.CodeUnknownTopic, "none")
	q.wantRejected(&protocol.CreateQueueRequest{Queue: q.queue, Topics: topics, Settings: deadLettersTo(q.queue)},
		protocol.CodeInvalidSetting, "its own dead-letter topic")
	q.wantRejected(&protocol.AlterQueueRequest{Queue: q.queue}, protocol.CodeUnknownQueue, "does not exist")

	if info := q.create(q.queue, deadLettersTo("create.dead")); info.Settings[catalog.QueueCopyRecords] != "true" {
		t.Errorf("%+v", info)
	}
	q.wantRejected(&protocol.CreateQueueRequest{Queue: q.queue, Topics: topics}, protocol.CodeQueueExists, q.queue)

	// The dead-letter topic grows with the queue's topics.
	const large = 3 << 20
	createTopic(t, c, "create.large", 1, map[string]string{"max.message.bytes": fmt.Sprint(large)})
	roundTrip[*protocol.AlterQueueResponse](q, &protocol.AlterQueueRequest{Queue: q.queue, AddTopics: []string{"create.large"}})
	value := strings.Repeat("x", large-100)
	q.append("create.large", 0, batchAt(t, 1, value))
	q.settle(protocol.AckReject, q.take(1)...)
	if got := consume(t, c, "create.dead", 1)[""][0]; got != value {
		t.Errorf("the dead letter has %d bytes", len(got))
	}
}

func deadLettersTo(topic string) map[string]string {
	return map[string]string{catalog.QueueDeadLetterTopic: topic}
}

func TestQueuePermissionsAndAudit(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t,
		troupetest.WithTopic("jobs", 1), troupetest.WithTopic("wages", 1), troupetest.WithTopic("shared", 1),
		troupetest.WithUser("ann", "anns password", "read topic:jobs", "all group:mail", "write topic:shared",
			"read,write,create topic:dead"))
	ann := b.Client(t, client.WithLogin("ann", "anns password"))
	for topic, lacks := range map[string]string{"wages": "write", " dead.secret": "write", "shared": "alter-configs"} {
		_, err := ann.CreateQueue(t.Context(), "mail", []string{"jobs"}, deadLettersTo(topic))
		want := fmt.Sprintf("no %s permission on topic %q", lacks, strings.TrimSpace(topic))
		if !errors.Is(err, client.CodeNotAuthorized) || !strings.Contains(err.Error(), want) {
			t.Errorf("dead letters to %s: %v", topic, err)
		}
	}
	if _, err := ann.CreateQueue(t.Context(), "mail", []string{"jobs"}, deadLettersTo("dead")); err != nil {
		t.Fatal(err)
	}
	// Otherwise a topic that ann may not read could not join the queue.
	unset := client.AlterQueueRequest{Queue: "mail", Unset: []string{catalog.QueueDeadLetterTopic}}
	if _, err := ann.AlterQueue(t.Context(), unset); err != nil {
		t.Fatal(err)
	}

	var log strings.Builder
	policy := &access.Policy{Audit: access.NewAudit(slog.New(slog.NewTextHandler(&log, nil)))}
	audited := exchange.NewQueues(exchange.Audited(b.Inside(), policy.Begin(access.Peer{Certificate: "ann"})), queues.StartEarliest)
	wages, results := b.Inside().Catalog().Topic("wages").ID, make(chan error, 1)
	done := func(err error) { results <- err }
	for _, change := range []func(){
		func() { audited.Open("mail", []id.TopicID{wages}, done) },
		func() { done(checkNeedsAllTopics(t.Context(), ann)) },
		func() {
			audited.Reset("mail", []exchange.QueueReset{{Partition: id.Partition{Topic: wages}}}, false, done)
		},
		func() { audited.Delete(catalog.DeleteQueue{Name: "mail"}, false, done) },
	} {
		change()
		if err := <-results; err != nil {
			t.Fatal(err)
		}
	}
	for _, change := range []string{"queue opened", "queue reset", "queue deleted"} {
		if !slices.ContainsFunc(strings.Split(log.String(), "\n"), func(line string) bool {
			return strings.Contains(line, change) && strings.Contains(line, "user=ann") && strings.Contains(line, "queue=mail")
		}) {
			t.Errorf("the audit log lacks %q", change)
		}
	}
}

// checkNeedsAllTopics checks that a user cannot change the queue mail, one of whose topics it cannot read.
func checkNeedsAllTopics(ctx context.Context, c *client.Client) error {
	_, alter := c.AlterQueue(ctx, client.AlterQueueRequest{Queue: "mail", Settings: map[string]string{catalog.QueueCopyRecords: "true"}})
	_, reset := c.ResetQueue(ctx, client.ResetQueueRequest{Queue: "mail"})
	for i, err := range []error{alter, reset, c.DeleteQueue(ctx, client.DeleteQueueRequest{Queue: "mail"})} {
		if !errors.Is(err, client.CodeNotAuthorized) {
			return fmt.Errorf("change %d without read permission: %v", i, err)
		}
	}
	return nil
}

// Locks and the redrive position belong to the cluster, not to a connection or a broker.
func TestQueueProtocolOnThreeBrokers(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3)
	c := cluster.Client(t)
	createTopic(t, c, "jobs", 3, map[string]string{"replicas": "3"})
	var at []*queueConn
	for i := range 3 {
		enqueue(t, c, "jobs", int32(i), fmt.Sprint("a", i), fmt.Sprint("b", i))
		at = append(at, queueAt(t, cluster.Broker(i), "mail"))
	}
	at[0].create("jobs", deadLettersTo("dead"))
	jobs := slices.Concat(at[1].take(3), at[2].take(3))
	wantJobs(t, jobs, "a0", "a1", "a2", "b0", "b1", "b2")
	at[0].settle(protocol.AckReject, jobs[:4]...)
	consume(t, c, "dead", 4)
	at[1].wantRedrive(protocol.MissingKeep, redriven{Redriven: 4})
	at[2].wantRedrive(protocol.MissingKeep, redriven{})
	at[2].settle(protocol.AckAccept, jobs[4:]...)
	wantJobs(t, at[0].take(4), valuesOf(jobs[:4])...)

	// A broker that is not the leader receives only the acquired records.
	createTopic(t, c, "bulk", 1, map[string]string{"replicas": "3"})
	enqueue(t, c, "bulk", 0, "first")
	at[0].produce("bulk", 0, 5000, noHeaders)
	remote := (cluster.Leader("bulk", 0) + 1) % 3
	(&queueConn{at[remote].hostile, "bulk"}).take(1, "bulk")
	inside, results := cluster.Broker(remote).Inside(), make(chan queues.Answer, 1)
	exchange.NewQueues(inside, queues.StartEarliest).Do("bulk", id.Partition{Topic: inside.Catalog().Topic("bulk").ID},
		queues.Request{Op: queues.OpAcquire, MaxRecords: 1, MaxBytes: 1 << 20}, func(a queues.Answer) { results <- a })
	if a := <-results; len(a.Batches) != 1 || len(a.Batches[0]) > 100 {
		t.Errorf("one record comes in %d bytes: %v", len(slices.Concat(a.Batches...)), a.Err)
	}

	// It also finds the start of a queue that was opened before a backdated record.
	late := &queueConn{at[remote].hostile, "late"}
	roundTrip[*protocol.CreateQueueResponse](late, &protocol.CreateQueueRequest{
		Queue: "late", Topics: []string{"bulk"}, Settings: map[string]string{catalog.QueueOffsetReset: "latest"}, Bare: true,
	})
	for opened := time.Now().UnixMilli(); time.Now().UnixMilli() == opened; {
	}
	late.append("bulk", 0, batchAt(t, 1, "backdated"))
	wantJobs(t, late.take(1), "backdated")

	// A partition whose only broker is down does not hold up the others.
	createTopic(t, c, "single", 3, map[string]string{"replicas": "1"})
	for n := range int32(3) {
		enqueue(t, c, "single", n, "a", "b")
	}
	down := cluster.Leader("single", 0)
	q := queueAt(t, cluster.Broker((down+1)%3), "singles")
	q.create("single", nil)
	reachable := 0
	for n := range int32(3) {
		if cluster.Leader("single", n) != down {
			reachable += 2
		}
	}
	cluster.Kill(t, down)
	for range reachable {
		q.settle(protocol.AckAccept, q.take(1)...)
	}
}
