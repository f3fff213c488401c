package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

const (
	testInterval = 40 * time.Millisecond
	testDeadline = 90 * time.Second
)

// fixture is a migration between two clusters in the test's process.
type fixture struct {
	*testing.T
	*Migration
	ctx      context.Context
	kafka    *kfake.Cluster // nil if the source is Troupe
	options  []kgo.Opt
	producer *kgo.Client

	mu       sync.Mutex
	warnings []string
}

// newFixture migrates from a fake Kafka cluster to one broker.
func newFixture(t *testing.T, options ...kfake.Opt) *fixture {
	t.Helper()
	testenv.Long(t)
	kafka := kfake.MustCluster(append([]kfake.Opt{kfake.NumBrokers(2)}, options...)...)
	t.Cleanup(kafka.Close)
	f := connect(t, troupetest.Start(t).Client(t), kgo.SeedBrokers(kafka.ListenAddrs()...))
	f.kafka = kafka
	return f
}

func connect(t *testing.T, target *client.Client, options ...kgo.Opt) *fixture {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testDeadline)
	t.Cleanup(cancel)
	options = append(options, kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	f := &fixture{T: t, ctx: ctx, options: slices.Clip(options)}
	source, err := OpenSource(options...)
	f.must(err)
	t.Cleanup(source.Close)
	f.Migration = &Migration{Source: source, Target: target, Native: new(Native), Warn: func(message string) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.warnings = append(f.warnings, message)
	}}
	t.Cleanup(f.Native.Close)
	f.producer = f.kafkaClient()
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatalf("%v\nwarnings:\n%s", err, f.warned())
	}
}

func (f *fixture) warned() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.warnings, "\n")
}

func (f *fixture) kafkaClient(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(slices.Concat(f.options, options,
		[]kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ManualFlushing()})...)
	f.must(err)
	f.Cleanup(c.Close)
	return c
}

func (f *fixture) createTopic(name string, partitions int32, settings ...string) {
	f.Helper()
	configs := map[string]string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		configs[key] = value
	}
	f.must(f.kafka.CreateTopic(name, partitions, configs))
}

// produce writes one batch to partition 0. A value "k=v" has the key k, and "k=" is a tombstone.
func (f *fixture) produce(topic string, values ...string) {
	f.Helper()
	f.produceWith(f.producer, topic, 0, values...)
}

func (f *fixture) produceWith(c *kgo.Client, topic string, partition int32, values ...string) {
	f.Helper()
	errs := make(chan error, len(values))
	for _, text := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(text)}
		r.Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte(text[:1])}, {Key: "null"}}
		if key, value, found := strings.Cut(text, "="); found {
			if r.Key = []byte(key); value == "" {
				r.Value = nil
			}
		}
		c.Produce(f.ctx, r, func(_ *kgo.Record, err error) { errs <- err })
	}
	f.must(c.Flush(f.ctx))
	for range values {
		f.must(<-errs)
	}
}

// transact writes a batch in a transaction, and returns the function that ends it.
func (f *fixture) transact(name, topic string, values ...string) (end func(commit bool)) {
	f.Helper()
	c := f.kafkaClient(kgo.TransactionalID(name), kgo.TransactionTimeout(testDeadline))
	f.must(c.BeginTransaction())
	f.produceWith(c, topic, 0, values...)
	return func(commit bool) { f.must(c.EndTransaction(f.ctx, kgo.TransactionEndTry(commit))) }
}

// commitInSource commits an offset of partition 0, with a leader epoch.
func (f *fixture) commitInSource(group, topic string, offset int64, metadata string) {
	f.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
		{Offset: offset, LeaderEpoch: 50, Metadata: &metadata},
	}}}
	if f.kafka != nil {
		req.Topics[0].TopicID = f.kafka.TopicInfo(topic).TopicID
	}
	resp, err := req.RequestWith(f.ctx, f.producer)
	f.must(err)
	f.must(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

// committedInTarget returns a group's first offset as "offset metadata", or "".
func (f *fixture) committedInTarget(group string) string {
	f.Helper()
	offsets, err := f.Target.GroupOffsets(f.ctx, group, nil)
	f.must(err)
	if len(offsets) == 0 {
		return ""
	}
	return strings.TrimSpace(fmt.Sprint(offsets[0].Offset, " ", offsets[0].Metadata))
}

// log returns a partition of the target as "start..end offset:value ...", or the error as text.
func (f *fixture) log(topic string, partition int32) string {
	bounds, err := f.Target.ListOffsets(f.ctx, topic, client.FromEnd(), partition)
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("%d..%d", bounds[0].LogStart, bounds[0].LogEnd)
	for at := bounds[0].LogStart; at < bounds[0].HighWatermark; {
		fetched, err := f.Target.FetchBatches(f.ctx, topic, 0, partition, at, 1<<20)
		if err != nil {
			return err.Error()
		}
		for _, b := range fetched.Batches {
			records, err := batch.Decode(nil, b, batch.MaxBytes)
			f.must(err)
			for _, r := range records {
				if r.Offset >= at {
					text += fmt.Sprintf(" %d:%s", r.Offset, r.Value)
				}
			}
		}
		at = fetched.NextOffset
	}
	return text
}

// await waits until get returns a text that contains want.
func (f *fixture) await(want string, get func() string) {
	f.Helper()
	ticker := time.NewTicker(testInterval / 4)
	defer ticker.Stop()
	last := ""
	for f.ctx.Err() == nil {
		got := get()
		if strings.Contains(got+"\n", want) {
			return
		} else if f.ctx.Err() == nil {
			last = got
		}
		<-ticker.C
	}
	f.Fatalf("got %q, want %q\nwarnings:\n%s", last, want, f.warned())
}

func (f *fixture) awaitLog(topic string, partition int32, want string) {
	f.Helper()
	f.await("log "+want+"\n", func() string { return "log " + f.log(topic, partition) })
}

func (f *fixture) expect(got, want string) {
	f.Helper()
	if got != want {
		f.Fatalf("got %q, want %q\nwarnings:\n%s", got, want, f.warned())
	}
}

// expectLoss requires a *LossError that contains a text.
func (f *fixture) expectLoss(err error, want string) {
	f.Helper()
	if !errors.As(err, new(*LossError)) || !strings.Contains(err.Error(), want) {
		f.Fatalf("got %v, want a loss with %q\nwarnings:\n%s", err, want, f.warned())
	}
}

func (f *fixture) expectError(err error, want string) {
	f.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		f.Fatalf("got %v, want an error with %q", err, want)
	}
}

// expectEqual compares all fields of all records with the independent decoder of Verify.
func (f *fixture) expectEqual() {
	f.Helper()
	v, err := f.Verify(f.ctx, VerifyOptions{Interval: testInterval})
	f.must(err)
	f.must(v.Err())
	for _, p := range v.Partitions {
		if p.Lag != 0 {
			f.Fatalf("%s/%d has a lag of %d", p.Topic, p.Partition, p.Lag)
		}
	}
}

func (f *fixture) verified() *Verification {
	f.Helper()
	v, err := f.Verify(f.ctx, VerifyOptions{Interval: time.Millisecond})
	f.must(err)
	return v
}

func (f *fixture) planned() *Plan {
	f.Helper()
	plan, err := f.Plan(f.ctx)
	f.must(err)
	return plan
}

// expectLine requires a line that contains a text.
func (f *fixture) expectLine(lines []string, want string) {
	f.Helper()
	if !strings.Contains(strings.Join(lines, "\n"), want) {
		f.Fatalf("got %q, want a line with %q", lines, want)
	}
}

// ok is must for a call with one more result.
func (f *fixture) ok(_ any, err error) {
	f.Helper()
	f.must(err)
}

// copyOnce runs until the target has caught up.
func (f *fixture) copyOnce(o RunOptions) error {
	o.UntilCaughtUp, o.Interval = true, testInterval
	_, err := f.Migration.Run(f.ctx, o)
	return err
}

// background is a run that continues while the test goes on.
type background struct {
	cancel context.CancelFunc
	wait   func() error
}

func (f *fixture) follow() background {
	ctx, cancel := context.WithCancel(f.ctx)
	result := make(chan error, 1)
	go func() {
		_, err := f.Migration.Run(ctx, RunOptions{Interval: testInterval})
		result <- err
	}()
	b := background{cancel, sync.OnceValue(func() error { return <-result })}
	f.Cleanup(func() { _ = b.stop() })
	return b
}

func (b background) stop() error {
	b.cancel()
	return b.wait()
}

func (f *fixture) cutOverWith(o CutoverOptions) error {
	o.Interval = testInterval
	if o.Timeout == 0 {
		o.Timeout = testDeadline
	}
	_, err := f.Cutover(f.ctx, o)
	return err
}

func (f *fixture) topicStatus(topic string) TopicStatus {
	f.Helper()
	status, err := f.Status(f.ctx)
	f.must(err)
	i := slices.IndexFunc(status.Topics, func(t TopicStatus) bool { return t.Topic == topic })
	if i < 0 {
		f.Fatalf("the status lacks topic %s", topic)
	}
	return status.Topics[i]
}

func (f *fixture) targetTopic(name string) client.ExportedTopic {
	f.Helper()
	topics, err := f.targetTopics(f.ctx)
	f.must(err)
	return topics[name]
}

func (f *fixture) expectPhase(topic string, cutOver bool) {
	f.Helper()
	if phase := f.targetTopic(topic).Phase; (phase == protocol.RestoreLoaded) != cutOver {
		f.Fatalf("topic %s is in phase %q", topic, phase)
	}
}

// plant appends records to a mirror, as if the source had had them and then lost them.
func (f *fixture) plant(topic string, at id.Offset, values ...string) {
	f.Helper()
	_, err := f.Target.RestoreRecords(f.ctx, &client.RestoreRecordsRequest{
		Topic: topic, From: at, Next: at + id.Offset(len(values)), Batches: [][]byte{buildBatch(at, -1, values...)},
	})
	f.must(err)
}

// buildBatch returns a batch whose records have their value as the key. It is transactional unless
// producer is negative.
func buildBatch(base id.Offset, producer id.Producer, values ...string) []byte {
	builder := batch.NewBuilder(batch.Zstd)
	for i, value := range values {
		builder.Append(1000+id.Timestamp(base)+id.Timestamp(i), []byte(value), []byte(value), nil)
	}
	b, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if producer >= 0 {
		b, err = builder.BuildTransactional(producer, 0, 0)
	}
	if err != nil {
		panic(err)
	}
	batch.Stamp(b, base, 7)
	return b
}
