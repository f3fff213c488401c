package troupetest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// mirroredTopic is a compacted mirror named "orders".
type mirroredTopic struct {
	t  *testing.T
	c  *client.Client
	id id.TopicID
}

var ordersMirror = client.ExportedTopic{
	Topic: "orders", Partitions: 1, Backup: 7, Mirror: true, Settings: map[string]string{"cleanup.policy": "compact"},
}

// newMirror creates a mirror with the records a0, b1 and a4, and no records at offsets 2, 3 and 5.
func newMirror(t *testing.T, c *client.Client) mirroredTopic {
	t.Helper()
	created, err := c.RestoreTopic(t.Context(), ordersMirror)
	if err != nil {
		t.Fatal(err)
	}
	m := mirroredTopic{t, c, created.TopicID}
	m.ok(m.copy(0, 0, 6, sourceBatch(0, "a", "b"), batch.Hole(2, 4), sourceBatch(4, "a"), batch.Hole(5, 6)))
	return m
}

// sourceBatch returns a batch in which each value is the key followed by the offset.
func sourceBatch(base id.Offset, keys ...string) []byte {
	builder := batch.NewBuilder(batch.None)
	for i, key := range keys {
		builder.Append(1000, []byte(key), fmt.Appendf(nil, "%s%d", key, int(base)+i), nil)
	}
	b, _ := builder.BuildTransactional(9, 0, 0)
	batch.Stamp(b, base, 50)
	return b
}

func (m mirroredTopic) copy(partition int32, from, next id.Offset, batches ...[]byte) error {
	_, err := m.c.RestoreRecords(m.t.Context(), &client.RestoreRecordsRequest{
		Topic: "orders", TopicID: m.id, Partition: partition, From: from, Next: next, Batches: batches,
	})
	return err
}

func (m mirroredTopic) ok(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// expect reads the first records with a native consumer.
func (m mirroredTopic) expect(reader *client.Client, want ...string) {
	m.t.Helper()
	m.ok(reader.Consume(m.t.Context(), "orders", client.FromStart(), 0))
	var got []string
	for r, err := range reader.Records(m.t.Context()) {
		m.ok(err)
		if got = append(got, string(r.Value)); len(got) == len(want) {
			break
		}
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("read %q, want %q", got, want)
	}
}

func (m mirroredTopic) expectPhase(want string) {
	m.t.Helper()
	listed, err := m.c.ListTopics(m.t.Context())
	m.ok(err)
	described, err := m.c.DescribeTopic(m.t.Context(), "orders")
	m.ok(err)
	if listed[0].Mirror != want || described.Mirror != want {
		m.t.Errorf("listed as %q and described as %q, want %q", listed[0].Mirror, described.Mirror, want)
	}
}

func TestMirrorIsReadOnlyUntilCutover(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	m, ctx := newMirror(t, b.Client(t)), t.Context()
	b.Restart(t)
	m.expectPhase(protocol.RestoreLoading)
	m.expect(b.Client(t), "a0", "b1", "a4")
	expectValues(t, []string{b.KafkaAddr()}, "orders", kgo.ReadCommitted(), "a0", "b1", "a4")

	impatient := b.Client(t, client.WithDeliveryTimeout(100*time.Millisecond), client.WithRequestTimeout(time.Second))
	record := func() *client.Record { return &client.Record{Topic: "orders", Key: []byte("c"), Value: []byte("new")} }
	if err := impatient.ProduceSync(ctx, record()); err == nil {
		t.Error("a native producer wrote to the mirror")
	}
	expectKafkaWritesWait(t, dialKafka(t, b))
	if end := listOffsetAt(t, dialKafka(t, b), -1).Offset; end != 6 {
		t.Fatalf("the mirror ends at offset %d, want 6", end)
	}

	m.ok(m.c.AdvanceRestore(ctx, "orders", m.id, protocol.RestoreLoaded))
	m.expectPhase(protocol.RestoreLoaded)
	m.ok(m.c.ProduceSync(ctx, record()))
	if err := m.copy(0, 6, 7, sourceBatch(6, "late")); err == nil || !strings.Contains(err.Error(), "cut over") {
		t.Errorf("a copy after the cut-over: %v", err)
	}
	m.expect(b.Client(t), "a0", "b1", "a4", "new")
	m.ok(m.c.AdvanceRestore(ctx, "orders", m.id, protocol.RestoreConfirmed))
	m.expectPhase("")
}

// expectKafkaWritesWait checks that a write and a transaction get retriable errors. The marker of a
// transaction would take an offset even if the producer wrote nothing.
func expectKafkaWritesWait(t *testing.T, l *kafkaConn) {
	t.Helper()
	builder := batch.NewBuilder(batch.None)
	builder.Append(1000, []byte("k"), nil, nil)
	records, _ := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	produce := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
	}}
	if p := l.roundTrip(produce).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; !kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) {
		t.Errorf("Produce: got error code %d", p.ErrorCode)
	}
	var session *kmsg.InitProducerIDResponse
	untilFinal(t, func() int16 {
		session = l.roundTrip(&kmsg.InitProducerIDRequest{
			Version: 2, TransactionalID: new("tx"), TransactionTimeoutMillis: 60_000,
		}).(*kmsg.InitProducerIDResponse)
		return session.ErrorCode
	})
	add := &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: "tx", ProducerID: session.ProducerID, ProducerEpoch: session.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
	}
	if p := l.roundTrip(add).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0]; !kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) {
		t.Errorf("AddPartitionsToTxn: got error code %d", p.ErrorCode)
	}
}

func TestMirrorFollowsItsSource(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t)
	m, ctx := newMirror(t, b.Client(t)), t.Context()
	m.ok(b.Compact(ctx, "orders"))
	m.expect(b.Client(t), "b1", "a4")
	m.ok(m.copy(0, 4, 7, sourceBatch(4, "a"), batch.Hole(5, 6), sourceBatch(6, "c"))) // partly a retry
	_, err := m.c.DeleteRecords(ctx, "orders", map[int32]id.Offset{0: 3})
	m.ok(err)
	m.expect(b.Client(t), "a4", "c6")
	_, err = m.c.AlterTopic(ctx, "orders", map[string]string{"cleanup.policy": "delete", "retention.ms": "1"}, nil)
	m.ok(err)
	_, err = m.c.AddPartitions(ctx, "orders", 2)
	m.ok(err)
	m.ok(m.copy(1, 0, 1, batch.Hole(0, 1)))
	m.expectPhase(protocol.RestoreLoading)

	_, err = m.c.CommitGroupOffsets(ctx, "billing", []client.OffsetCommit{{Topic: "orders", Offset: 5}})
	m.ok(err)
	member := franz(t, []string{b.KafkaAddr()}, append(quickRetries(), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))...)
	if r := franzReads(t, member, 1)[0]; r.Offset != 6 {
		t.Errorf("the group continued at offset %d, want 6", r.Offset)
	}
	m.ok(member.CommitUncommittedOffsets(ctx))

	impatient := b.Client(t, client.WithRequestTimeout(time.Second))
	if _, err := impatient.CreateQueue(ctx, "jobs", []string{"orders"}, nil); err == nil || !strings.Contains(err.Error(), "mirror") {
		t.Errorf("a queue on a mirror: %v", err)
	}
	backup := ordersMirror
	backup.Mirror = false
	if _, err := m.c.RestoreTopic(ctx, backup); !errors.Is(err, protocol.CodeTopicExists) {
		t.Errorf("a restore into a mirror: %v", err)
	}
}

func TestFetchBeyondAMirrorIsRetriableUntilCutover(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	m := newMirror(t, b.Client(t))
	impatient := b.Client(t, client.WithRequestTimeout(300*time.Millisecond), client.WithFetchWait(time.Millisecond))
	if _, err := impatient.FetchBatches(t.Context(), "orders", 0, 0, 7, 1); err == nil || errors.Is(err, client.CodeOffsetOutOfRange) {
		t.Errorf("before the cut-over: %v", err)
	}
	m.ok(m.c.AdvanceRestore(t.Context(), "orders", m.id, protocol.RestoreLoaded))
	if _, err := m.c.FetchBatches(t.Context(), "orders", 0, 0, 7, 1); !errors.Is(err, client.CodeOffsetOutOfRange) {
		t.Errorf("after the cut-over: %v", err)
	}
}
