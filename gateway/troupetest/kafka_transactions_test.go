package troupetest_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/gateway/troupetest"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

// transactionalFranz returns a producer that writes to partition 0 of a topic.
func transactionalFranz(t *testing.T, seeds []string, name string, with ...kgo.Opt) *kgo.Client {
	return franz(t, seeds, append(quickRetries(), append(with, kgo.TransactionalID(name), kgo.DefaultProduceTopic(name),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)...)
}

func quickRetries() []kgo.Opt {
	return []kgo.Opt{
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.RequestRetries(1000),
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.ProducerLinger(0), kgo.FetchMaxWait(100 * time.Millisecond),
		kgo.RetryTimeout(time.Minute),
	}
}

// beginAndProduce leaves a transaction with one record open.
func beginAndProduce(t *testing.T, c *kgo.Client, value string) {
	t.Helper()
	if err := c.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := c.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func produceInTransaction(t *testing.T, c *kgo.Client, value string, end kgo.TransactionEndTry) {
	t.Helper()
	beginAndProduce(t, c, value)
	if err := c.EndTransaction(t.Context(), end); err != nil {
		t.Fatal(err)
	}
}

// expectValues checks the first values that a new consumer reads from a topic.
func expectValues(t *testing.T, seeds []string, topic string, level kgo.IsolationLevel, want ...string) {
	t.Helper()
	consumer := franz(t, seeds, append(quickRetries(), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level))...)
	var got []string
	for _, r := range franzReads(t, consumer, len(want)) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}

func TestKafkaTransactions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	options := []troupetest.Option{troupetest.WithAdvertisedBrokers()}
	for _, name := range []string{"v1", "v2", "v1-copy", "v2-copy", "aborted", "late"} {
		options = append(options, troupetest.WithTopic(name, 1))
	}
	c := troupetest.StartCluster(t, 3, options...)
	seeds := []string{c.Broker(0).KafkaAddr()}
	t.Run("together", func(t *testing.T) {
		for name, versions := range map[string]*kversion.Versions{"v1": kversion.V3_6_0(), "v2": kversion.Stable()} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				testFencing(t, seeds, name, kgo.MaxVersions(versions))
				testCopying(t, seeds, name, kgo.MaxVersions(versions))
			})
		}
		t.Run("operator", func(t *testing.T) { t.Parallel(); testOperatorAbort(t, c) })
		t.Run("late EndTxn", func(t *testing.T) { t.Parallel(); testLateEndTxn(t, c) })
	})

	var listed []string
	for i := range 3 {
		listed = append(listed, listTransactions(t, c.Broker(i))...)
	}
	slices.Sort(listed)
	if want := []string{"aborted", "late", "v1", "v1-copy", "v2", "v2-copy"}; !slices.Equal(listed, want) {
		t.Errorf("the brokers together list %q, want %q", listed, want)
	}

	// An open transaction survives the restart of its coordinator.
	producer := transactionalFranz(t, seeds, "aborted")
	beginAndProduce(t, producer, "survivor")
	c.Broker(c.Leader(string(transactions.TopicName), transactions.PartitionOf("aborted").Number)).Restart(t)
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	expectValues(t, seeds, "aborted", kgo.ReadCommitted(), "next", "survivor")
}

// testFencing leaves the committed values 1, 3 and 5 in the topic.
func testFencing(t *testing.T, seeds []string, name string, versions kgo.Opt) {
	first := transactionalFranz(t, seeds, name, versions)
	produceInTransaction(t, first, "1", kgo.TryCommit)
	produceInTransaction(t, first, "2", kgo.TryAbort)
	produceInTransaction(t, first, "3", kgo.TryCommit)
	beginAndProduce(t, first, "4")
	expectValues(t, seeds, name, kgo.ReadCommitted(), "1", "3")
	expectValues(t, seeds, name, kgo.ReadUncommitted(), "1", "2", "3", "4")

	produceInTransaction(t, transactionalFranz(t, seeds, name, versions), "5", kgo.TryCommit)
	if err := first.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("the commit of a replaced producer returned %v, want PRODUCER_FENCED", err)
	}
	expectValues(t, seeds, name, kgo.ReadCommitted(), "1", "3", "5")
}

// testCopying copies the topic of testFencing record by record, and aborts every other transaction.
func testCopying(t *testing.T, seeds []string, from string, versions kgo.Opt) {
	to := from + "-copy"
	session, err := kgo.NewGroupTransactSession(append(quickRetries(), versions, kgo.SeedBrokers(seeds...),
		kgo.TransactionalID(to), kgo.ConsumerGroup(to), kgo.ConsumeTopics(from), kgo.DefaultProduceTopic(to),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for round, copied := 0, 0; copied < 3; round++ {
		polled := session.PollRecords(ctx, 1)
		if err := errors.Join(polled.Err(), session.Begin()); err != nil {
			t.Fatal(err)
		}
		for _, r := range polled.Records() {
			if err := session.ProduceSync(ctx, kgo.SliceRecord(r.Value)).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		committed, err := session.End(ctx, round%2 == 1)
		if err != nil {
			t.Fatal(err)
		}
		if committed {
			copied += polled.NumRecords()
		}
	}
	expectValues(t, seeds, to, kgo.ReadCommitted(), "1", "3", "5")
}

// testOperatorAbort aborts a transaction as `kafka-transactions abort` does.
func testOperatorAbort(t *testing.T, c *troupetest.Cluster) {
	const name = "aborted"
	seeds, l := []string{c.Broker(0).KafkaAddr()}, dialKafka(t, c.Broker(1))
	producer := transactionalFranz(t, seeds, name)
	beginAndProduce(t, producer, "stuck")
	var active kmsg.DescribeProducersResponseTopicPartitionActiveProducer
	untilFinal(t, func() int16 {
		req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: name, Partitions: []int32{0}}}}
		result := l.roundTrip(req).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0]
		for _, active = range result.ActiveProducers {
		}
		return result.ErrorCode
	})
	if active.CurrentTxnStartOffset != 0 || active.ProducerID == 0 {
		t.Fatalf("DescribeProducers returned %+v, want a transaction from offset 0", active)
	}
	abort := func(epoch int32) int16 {
		return untilFinal(t, func() int16 {
			return l.roundTrip(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
				ProducerID: active.ProducerID, ProducerEpoch: int16(epoch),
				Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: name, Partitions: []int32{0}}},
			}}}).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode
		})
	}
	if code := abort(active.ProducerEpoch - 1); code != kerr.InvalidProducerEpoch.Code {
		t.Errorf("an abort with an old epoch returned %v", kerr.ErrorForCode(code))
	}
	if code := abort(active.ProducerEpoch); code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the producer committed a transaction that an operator had aborted")
	}
	produceInTransaction(t, transactionalFranz(t, seeds, name), "next", kgo.TryCommit)
	expectValues(t, seeds, name, kgo.ReadCommitted(), "next")
}

// untilFinal repeats a request while a leader or coordinator is missing, and returns its last code.
func untilFinal(t *testing.T, send func() int16) int16 {
	t.Helper()
	retriable := []int16{kerr.CoordinatorNotAvailable.Code, kerr.CoordinatorLoadInProgress.Code, kerr.NotLeaderForPartition.Code,
		kerr.NotCoordinator.Code}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		if code := send(); !slices.Contains(retriable, code) {
			return code
		}
	}
	t.Fatal("the request still fails after a minute")
	return 0
}

// testLateEndTxn delivers the EndTxn of one transaction while the next is open (KAFKA-17754).
func testLateEndTxn(t *testing.T, c *troupetest.Cluster) {
	const name = "late"
	abandoned, active := dialKafka(t, c.Broker(0)), dialKafka(t, c.Broker(1))
	var session *kmsg.InitProducerIDResponse
	conns, attempts := []*kafkaConn{dialKafka(t, c.Broker(0)), dialKafka(t, c.Broker(1)), dialKafka(t, c.Broker(2))}, 0
	untilFinal(t, func() int16 { // only the coordinator accepts this request
		attempts++
		session = conns[attempts%len(conns)].roundTrip(&kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new(name),
			TransactionTimeoutMillis: 600_000}).(*kmsg.InitProducerIDResponse)
		return session.ErrorCode
	})
	begin := func(l *kafkaConn) {
		for code := kerr.ConcurrentTransactions.Code; code != 0; {
			if code != kerr.ConcurrentTransactions.Code {
				t.Fatal(kerr.ErrorForCode(code))
			}
			code = untilFinal(t, func() int16 {
				return l.roundTrip(&kmsg.AddPartitionsToTxnRequest{
					TransactionalID: name, ProducerID: session.ProducerID, ProducerEpoch: session.ProducerEpoch,
					Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: name, Partitions: []int32{0}}},
				}).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
			})
		}
	}
	end := func(what string, l *kafkaConn, version int16, commit bool, want error) {
		t.Helper()
		code := untilFinal(t, func() int16 {
			return l.roundTrip(&kmsg.EndTxnRequest{Version: version, TransactionalID: name, ProducerID: session.ProducerID,
				ProducerEpoch: session.ProducerEpoch, Commit: commit}).(*kmsg.EndTxnResponse).ErrorCode
		})
		if err := kerr.ErrorForCode(code); err != want {
			t.Fatalf("%s returned %v, want %v", what, err, want)
		}
	}
	begin(abandoned)
	end("a first transaction's abort on a new connection", active, 3, false, nil)
	begin(active)
	end("the delayed abort", abandoned, 3, false, kerr.ConcurrentTransactions)
	end("the second transaction's commit", active, 3, true, nil)

	begin(active)
	moved := dialKafka(t, c.Broker(2))
	end("a commit on a new connection", moved, 3, true, kerr.ConcurrentTransactions)
	end("its retry", moved, 3, true, nil)

	// kafkajs never retries, and may return to a connection that has seen an earlier transaction.
	begin(active)
	end("kafkajs's commit on another connection", moved, 1, true, nil)
}

func listTransactions(t *testing.T, b *troupetest.Broker) (ids []string) {
	l := dialKafka(t, b)
	var resp *kmsg.ListTransactionsResponse
	if code := untilFinal(t, func() int16 {
		resp = l.roundTrip(kmsg.NewPtrListTransactionsRequest()).(*kmsg.ListTransactionsResponse)
		return resp.ErrorCode
	}); code != 0 {
		t.Fatal(kerr.ErrorForCode(code))
	}
	for _, state := range resp.TransactionStates {
		ids = append(ids, state.TransactionalID)
	}
	return ids
}
