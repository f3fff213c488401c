package troupetest_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// The client IDs of kafkaConn and of connectWithHello.
const kafkaClientID, nativeClientID = "test", "hostile"

// large overdraws a quota of a few bytes per second for longer than a test runs.
var large = strings.Repeat("x", 10_000)

// setQuota sets one quota for the raw clients of both protocols, or removes it if value is 0. Each
// protocol has its own bucket.
func setQuota(t *testing.T, c *client.Client, name string, value float64) {
	t.Helper()
	for _, clientID := range []string{kafkaClientID, nativeClientID} {
		change := client.QuotaChange{Entity: client.QuotaEntity{ClientID: clientID}, Set: map[string]float64{name: value}}
		if value == 0 {
			change.Set, change.Unset = nil, []string{name}
		}
		if err := c.AlterQuotas(t.Context(), change); err != nil {
			t.Fatal(err)
		}
	}
}

// throttledTrip sends a native request on a new connection, and returns the throttle time.
func throttledTrip(t *testing.T, b *troupetest.Broker, m, resp protocol.Message) int32 {
	t.Helper()
	h := connectWithHello(t, b)
	h.request(m)
	body, brokerErr := h.receive()
	if brokerErr != nil {
		t.Fatal(brokerErr)
	}
	millis, err := body.DecodeResponse(resp)
	if err != nil {
		t.Fatal(err)
	}
	return millis
}

func wantLongPause(t *testing.T, what string, millis int32) {
	t.Helper()
	if millis < 2500 || millis > 5000 {
		t.Errorf("%s: throttled for %d ms, want 2.5 to 5 s", what, millis)
	}
}

func TestProducerQuota(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	admin := b.Client(t)
	produce := func(version int16, timeout int32) *kmsg.ProduceRequest {
		r := produceRequest(version, -1, "orders", oneRecordBatch(t, large, 1))
		r.TimeoutMillis = timeout
		return r
	}

	// The next request on the connection is not read before the pause ends, even without a response.
	setQuota(t, admin, client.ProducerByteRate, 8000)
	l, began := dialKafka(t, b), time.Now()
	l.send(produceRequest(3, 0, "orders", oneRecordBatch(t, large, 1)))
	if l.roundTrip(kmsg.NewPtrMetadataRequest()); time.Since(began) < 250*time.Millisecond {
		t.Errorf("the connection was paused for only %v", time.Since(began))
	}

	setQuota(t, admin, client.ProducerByteRate, 10)
	wantLongPause(t, "Kafka", dialKafka(t, b).roundTrip(produce(11, 60_000)).(*kmsg.ProduceResponse).ThrottleMillis)
	native := &protocol.ProduceRequest{Topic: "orders", Acks: protocol.AcksQuorum, Partitions: []protocol.ProducePartition{
		{Batch: oneRecordBatch(t, large, 1), ExpectEnd: protocol.NoOffset},
	}}
	wantLongPause(t, "native", throttledTrip(t, b, native, new(protocol.ProduceResponse)))

	// Reconnecting does not help: batches wait until their timeout, or until the quota is lifted.
	h, l, waiting := connectWithHello(t, b), dialKafka(t, b), produce(11, 60_000)
	h.request(native)
	l.send(waiting)
	p := dialKafka(t, b).roundTrip(produce(11, 50)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if !kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) || !strings.Contains(errorText(p), `producer_byte_rate quota for client ID "test"`) {
		t.Errorf("overdrawn: code %d, %q", p.ErrorCode, errorText(p))
	}
	if end := listOffsetAt(t, dialKafka(t, b), -1).Offset; end != 3 {
		t.Errorf("%d records were appended, want 3", end)
	}
	setQuota(t, admin, client.ProducerByteRate, 0)
	if p := l.receive(waiting, 1).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 {
		t.Errorf("after the quota was removed: code %d", p.ErrorCode)
	}
}

func TestConsumerQuota(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	admin := b.Client(t)
	for range 3 {
		enqueue(t, admin, "orders", 0, large)
	}
	setQuota(t, admin, client.ConsumerByteRate, 10)

	// One batch fits. After that the client is overdrawn, on any connection.
	for _, batches := range []int{1, 0} {
		resp := dialKafka(t, b).roundTrip(fetchRequest(12, "orders", 0, 0)).(*kmsg.FetchResponse)
		if p := resp.Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.RecordBatches)/len(large) != batches || p.HighWatermark != 3 {
			t.Errorf("got %d bytes with code %d, want %d batches", len(p.RecordBatches), p.ErrorCode, batches)
		}
		wantLongPause(t, "Kafka", resp.ThrottleMillis)
	}
	fetch := &protocol.FetchRequest{MaxBytes: 1 << 20, Partitions: []protocol.FetchPartition{{Topic: "orders"}}}
	fetched := new(protocol.FetchResponse)
	if wantLongPause(t, "native", throttledTrip(t, b, fetch, fetched)); len(fetched.Partitions[0].Batches) != 1 {
		t.Errorf("got %d batches, want 1", len(fetched.Partitions[0].Batches))
	}
	h := connectWithHello(t, b)
	if h.request(fetch); h.wantError(protocol.CodeThrottled).Details.Limit != client.ConsumerByteRate {
		t.Error("the error does not name the quota")
	}
}

// An overdrawn worker locks nothing.
func TestConsumerQuotaInQueues(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	admin := b.Client(t)
	if _, err := admin.CreateQueue(t.Context(), "workers", []string{"jobs"}, map[string]string{"share.auto.offset.reset": "earliest"}); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		enqueue(t, admin, "jobs", 0, large)
	}
	setQuota(t, admin, client.ConsumerByteRate, 10)
	metadata := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("jobs")}}}
	topicID := dialKafka(t, b).roundTrip(metadata).(*kmsg.MetadataResponse).Topics[0].TopicID
	for i, want := range []int{1, 0} {
		acquired := new(protocol.AcquireResponse)
		acquire := &protocol.AcquireRequest{Queue: "workers", Topics: []string{"jobs"}, MaxRecords: 10, WaitMillis: 20_000}
		if wantLongPause(t, "native", throttledTrip(t, b, acquire, acquired)); len(jobsOf(t, acquired)) != want {
			t.Errorf("Acquire got %d records, want %d", len(jobsOf(t, acquired)), want)
		}
		resp := dialKafka(t, b).roundTrip(&kmsg.ShareFetchRequest{
			Version: 1, GroupID: new("workers"), MemberID: new("member-" + large[:i+1]),
			MaxWaitMillis: 20_000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 10, BatchSize: 10,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
		}).(*kmsg.ShareFetchResponse)
		if wantLongPause(t, "Kafka", resp.ThrottleMillis); len(resp.Topics[0].Partitions[0].Records)/len(large) != want {
			t.Errorf("ShareFetch got %d bytes, want %d records", len(resp.Topics[0].Partitions[0].Records), want)
		}
	}
}

func TestMutationQuota(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	setQuota(t, b.Client(t), client.ControllerMutationRate, 0.001)
	create := func(version int16, name string, validateOnly bool) (code int16, millis int32) {
		resp := dialKafka(t, b).roundTrip(&kmsg.CreateTopicsRequest{
			Version: version, TimeoutMillis: 30_000, ValidateOnly: validateOnly,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}},
		}).(*kmsg.CreateTopicsResponse)
		return resp.Topics[0].ErrorCode, resp.ThrottleMillis
	}
	exceeded := kerr.ThrottlingQuotaExceeded.Code
	for _, c := range []struct {
		version      int16
		name         string
		validateOnly bool
		code         int16
		throttled    bool
	}{{6, "a", true, 0, false}, {6, "a", false, 0, false}, {6, "b", false, exceeded, true}, {5, "b", false, 0, true}} {
		if code, millis := create(c.version, c.name, c.validateOnly); code != c.code || (millis > 0) != c.throttled {
			t.Errorf("%+v: code %d, throttled for %d ms", c, code, millis)
		}
	}
	l := dialKafka(t, b)
	grown := l.roundTrip(&kmsg.CreatePartitionsRequest{Version: 3, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 2}}})
	deleted := l.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"a"}})
	if g, d := grown.(*kmsg.CreatePartitionsResponse).Topics[0], deleted.(*kmsg.DeleteTopicsResponse).Topics[0]; g.ErrorCode != exceeded || d.ErrorCode != exceeded {
		t.Errorf("CreatePartitions has code %d, and DeleteTopics %d", g.ErrorCode, d.ErrorCode)
	}

	throttledTrip(t, b, &protocol.DeleteTopicRequest{Topic: "b"}, new(protocol.DeleteTopicResponse))
	h := connectWithHello(t, b)
	for _, m := range []protocol.Message{
		&protocol.CreateTopicRequest{Topic: "c", Partitions: 1}, &protocol.AddPartitionsRequest{Topic: "a", Partitions: 2},
		&protocol.DeleteTopicRequest{Topic: "a"},
	} {
		h.request(m)
		if d := h.wantError(protocol.CodeThrottled).Details; d.Limit != client.ControllerMutationRate || d.WaitMillis < 2500 {
			t.Errorf("%v: %+v", m.API(), d)
		}
	}
}

func TestRequestQuotaExemptsHeartbeatsAndLogins(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	setQuota(t, b.Client(t), client.RequestPercentage, 0.00001)
	if millis := dialKafka(t, b).roundTrip(&kmsg.MetadataRequest{Version: 9}).(*kmsg.MetadataResponse).ThrottleMillis; millis < 500 || millis > 1000 {
		t.Errorf("Kafka's Metadata is throttled for %d ms", millis)
	}
	if millis := throttledTrip(t, b, &protocol.MetadataRequest{}, new(protocol.MetadataResponse)); millis < 500 || millis > 1000 {
		t.Errorf("Metadata is throttled for %d ms", millis)
	}
	for _, r := range []kmsg.Request{&kmsg.HeartbeatRequest{Version: 4, Group: "g"}, &kmsg.ApiVersionsRequest{Version: 2}} {
		if millis, _ := dialKafka(t, b).roundTrip(r).(kmsg.ThrottleResponse).Throttle(); millis != 0 {
			t.Errorf("%T is throttled for %d ms", r, millis)
		}
	}
	if millis := throttledTrip(t, b, &protocol.PingRequest{}, new(protocol.PingResponse)); millis != 0 {
		t.Errorf("Ping is throttled for %d ms", millis)
	}
}

// Each broker has a burst for one request, so a leader that charged forwarded ones would throttle.
func TestForwardedRequestsAreChargedOnce(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := troupetest.StartCluster(t, 3)
	admin := c.Client(t)
	createTopic(t, admin, "orders", 1, nil)
	enqueue(t, admin, "orders", 0, "first")
	setQuota(t, admin, client.ProducerByteRate, 11_000)
	for i := range 3 {
		if _, err := c.Broker(i).Client(t).ListQuotas(t.Context()); err != nil { // refreshes the broker's catalog
			t.Fatal(err)
		}
	}
	leader := c.Leader("orders", 0)
	for i := range 3 {
		produce := &protocol.ProduceRequest{Topic: "orders", Acks: protocol.AcksQuorum, Partitions: []protocol.ProducePartition{
			{Batch: oneRecordBatch(t, large, 1), ExpectEnd: protocol.NoOffset},
		}}
		leaderLast := (leader + 4 + i) % 3
		if millis := throttledTrip(t, c.Broker(leaderLast), produce, new(protocol.ProduceResponse)); millis != 0 {
			t.Errorf("broker %d throttles for %d ms", leaderLast, millis)
		}
	}
}

func TestQuotaErrors(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t).Client(t)
	ann := client.QuotaEntity{User: "ann"}
	for _, change := range []client.QuotaChange{
		{Entity: ann, Set: map[string]float64{client.ProducerByteRate: 0}}, {Entity: ann, Set: map[string]float64{"speed": 1}},
		{Entity: ann, Unset: []string{"speed"}}, {Set: map[string]float64{client.ProducerByteRate: 1}},
	} {
		if err := c.AlterQuotas(t.Context(), change); !errors.Is(err, client.CodeInvalidQuota) {
			t.Errorf("%+v: %v, want INVALID_QUOTA", change, err)
		}
	}
}
