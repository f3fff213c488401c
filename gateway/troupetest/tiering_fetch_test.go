package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// coldPartitions is more than a consumer downloads at once.
const coldPartitions = 20

// mixedFetch is a Kafka consumer of the topic "hot", and of the tiered records of the topic "cold".
// Both of its brokers lead some partitions.
type mixedFetch struct {
	*tieredTopic
	conn *kafkaConn
	hot  int64 // the next offset of that topic
}

func startMixedFetch(t *testing.T) *mixedFetch {
	o := startTiered(t, 2)
	createWith(t, o.c, "hot")
	settings := map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1", "segment.ms": "1"}
	if _, err := o.c.CreateTopic(t.Context(), "cold", coldPartitions, settings); err != nil {
		t.Fatal(err)
	}
	var records []*client.Record
	for p := range int32(coldPartitions) {
		records = append(records, (&client.Record{Topic: "cold", Value: []byte("x")}).ToPartition(p))
	}
	if err := o.c.ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	o.until("all partitions are tiered", func() bool {
		d, err := o.c.DescribeTopic(t.Context(), "cold")
		return err == nil && !slices.ContainsFunc(d.Partitions, func(p protocol.DescribedPartition) bool {
			return p.Tier == nil || p.Tier.End != 1
		})
	})
	return &mixedFetch{tieredTopic: o, conn: dialKafka(t, o.Broker(0))}
}

// request lists the cold partitions first, and waits longer than any download.
func (m *mixedFetch) request() *kmsg.FetchRequest {
	r := fetchRequest(12, "cold", 0, 30_000)
	for p := int32(1); p < coldPartitions; p++ {
		next := r.Topics[0].Partitions[0]
		next.Partition = p
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, next)
	}
	r.Topics = append(r.Topics, fetchRequest(12, "hot", m.hot, 0).Topics...)
	return r
}

func (m *mixedFetch) produceHot() {
	if err := m.c.ProduceSync(m.t.Context(), &client.Record{Topic: "hot", Value: []byte("y")}); err != nil {
		m.t.Fatal(err)
	}
}

// wantHot checks that a response has the next hot record, and returns the cold partitions.
func (m *mixedFetch) wantHot(resp kmsg.Response) []kmsg.FetchResponseTopicPartition {
	m.t.Helper()
	topics := resp.(*kmsg.FetchResponse).Topics
	if hot := topics[1].Partitions[0]; hot.ErrorCode != 0 || len(hot.RecordBatches) == 0 {
		m.t.Fatalf("the hot partition returned %+v", hot)
	}
	m.hot++
	return topics[0].Partitions
}

func TestColdPartitionsDoNotDelayOthers(t *testing.T) {
	m := startMixedFetch(t)
	m.store.Hold(troupetest.StoreGet)
	// A read that waits for its download takes 500 ms. A slow machine only needs more attempts.
	const prompt = 250 * time.Millisecond
	m.until("records that exist are returned at once", func() bool {
		m.produceHot()
		began := time.Now()
		for _, p := range m.wantHot(m.conn.roundTrip(m.request())) {
			if len(p.RecordBatches) > 0 || p.ErrorCode == 0 && p.HighWatermark != 1 {
				t.Fatalf("a cold partition returned %+v", p)
			}
		}
		return time.Since(began) < prompt
	})
	m.until("a new record ends the wait at once", func() bool {
		r := m.request()
		m.conn.send(r)
		m.produceHot()
		began := time.Now()
		resp := m.conn.receive(r, m.conn.sent).(*kmsg.FetchResponse)
		if slices.ContainsFunc(resp.Topics[0].Partitions, isFailed) { // a download has taken ten seconds
			m.hot++
			return false
		}
		m.wantHot(resp)
		return time.Since(began) < prompt
	})

	// Each download ends the wait, and the partitions beyond the consumer's limit get their turn.
	m.store.Release()
	r, began := m.request(), time.Now()
	for len(r.Topics[0].Partitions) > 0 {
		got := m.conn.roundTrip(r).(*kmsg.FetchResponse).Topics[0].Partitions
		r.Topics[0].Partitions = slices.DeleteFunc(r.Topics[0].Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
			return slices.ContainsFunc(got, func(g kmsg.FetchResponseTopicPartition) bool {
				return g.Partition == p.Partition && len(g.RecordBatches) > 0
			})
		})
		if time.Since(began) > 25*time.Second {
			t.Fatalf("%d partitions have not returned their record", len(r.Topics[0].Partitions))
		}
	}
}

func isFailed(p kmsg.FetchResponseTopicPartition) bool { return p.ErrorCode != 0 }

func TestFailingPartitionsDoNotFailOthers(t *testing.T) {
	m := startMixedFetch(t)
	m.store.Fail(troupetest.StoreGet, errOutage)
	for version, want := range map[int16]*kerr.Error{5: kerr.NotLeaderForPartition, 6: kerr.KafkaStorageError} {
		failed := map[int32]bool{}
		m.until("every cold partition has failed", func() bool {
			m.produceHot()
			r := m.request()
			r.Version = version
			for _, p := range m.wantHot(m.conn.roundTrip(r)) {
				if p.ErrorCode == want.Code {
					failed[p.Partition] = true
				} else if isFailed(p) {
					t.Fatalf("version %d: got %v, want %v", version, kerr.ErrorForCode(p.ErrorCode), want)
				}
			}
			return len(failed) == coldPartitions
		})
	}

	m.store.Fail(0, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := m.c.Consume(ctx, "cold", client.FromStart()); err != nil {
		t.Fatal(err)
	}
	read := map[int32]bool{}
	for r, err := range m.c.Records(ctx) {
		if err != nil {
			t.Fatalf("after %d partitions: %v", len(read), err)
		}
		if read[r.Partition] = true; len(read) == coldPartitions {
			return
		}
	}
	t.Fatalf("read %d partitions", len(read))
}

// Tools that do not wait, including released ones, take an empty result for the end of the log.
func TestColdFetchThatDoesNotWaitIsNotReady(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(4)
	o.store.Hold(troupetest.StoreGet)
	defer o.store.Release()
	if got := o.fetchOnce(0); got.Err == nil || !errors.Is(got.Err, protocol.CodeNotReady) || got.NextOffset != 0 {
		t.Errorf("without a wait: %+v", got)
	}
	got := roundTrip[*protocol.FetchResponse](queueAt(t, o.Broker(0), ""), &protocol.FetchRequest{
		MinBytes: 1, MaxBytes: 1 << 20, WaitMillis: 1, Partitions: []protocol.FetchPartition{{Topic: "orders"}},
	}).Partitions[0]
	if got.Err != nil || len(got.Batches) > 0 || got.NextOffset != 0 || got.HighWatermark != 4 {
		t.Errorf("with a wait: %+v", got)
	}
}

func kafkaOffsetAt(l *kafkaConn, topic string, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	r, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	r.Version, p.Timestamp = 11, timestamp
	r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	return l.roundTrip(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
}

func TestKafkaOffsetsAndSizesOfATieredTopic(t *testing.T) {
	o := startTiered(t, 1)
	createWith(t, o.c, "plain", "local.retention.ms=1")
	l := dialKafka(t, o.Broker(0))
	check := func(topic, want string) {
		t.Helper()
		var got []int64
		for _, timestamp := range []int64{-2, -4, -5, -6} { // earliest, earliest local, latest tiered, pending upload
			p := kafkaOffsetAt(l, topic, timestamp)
			if p.ErrorCode != 0 {
				t.Fatalf("%s at %d: %v", topic, timestamp, kerr.ErrorForCode(p.ErrorCode))
			}
			got = append(got, p.Offset)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", topic, got, want)
		}
	}
	check("plain", "[0 0 -1 -1]")
	check("orders", "[0 0 -1 -1]")
	o.store.Hold(troupetest.StorePut)
	o.write(200, 2*time.Hour)
	check("orders", "[0 0 -1 0]")
	o.store.Release()
	tiered := o.awaitTierEnd(200).Tier.Bytes
	check("orders", "[0 200 199 -1]")
	o.write(8, 0)
	o.awaitFreed(0, 8)
	o.store.Fail(troupetest.StoreAll, errOutage) // only a lookup by time needs the store
	check("orders", "[0 200 199 200]")
	if code := kafkaOffsetAt(l, "orders", 0).ErrorCode; code != kerr.KafkaStorageError.Code {
		t.Errorf("a lookup by time returned %v", kerr.ErrorForCode(code))
	}
	dirs := kmsg.NewPtrDescribeLogDirsRequest()
	dirs.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	size := l.roundTrip(dirs).(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics[0].Partitions[0].Size
	if size < 8*tierValueBytes || size > tiered/2 {
		t.Errorf("the replica has %d bytes, and the bucket %d", size, tiered)
	}
	o.deleteRecords(100)
	check("orders", "[100 200 199 200]")
	o.deleteRecords(204)
	check("orders", "[204 204 -1 204]")
}

func TestColdPartitionDoesNotBlockAQueue(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(4)
	if _, err := o.c.AddPartitions(t.Context(), "orders", 2); err != nil {
		t.Fatal(err)
	}
	o.store.Hold(troupetest.StoreGet)
	q := queueAt(t, o.Broker(0), "mail")
	q.create("orders", map[string]string{"share.auto.offset.reset": "earliest"})
	for range 3 {
		if err := o.c.ProduceSync(t.Context(), (&client.Record{Topic: "orders", Value: []byte("new")}).ToPartition(1)); err != nil {
			t.Fatal(err)
		}
		wantJobs(t, q.take(1), "new")
	}
	o.store.Release()
	for i, j := range q.take(4) {
		if j.Partition != 0 || j.value != o.written[i].Value || j.deliveries != 1 {
			t.Errorf("job %d has partition %d, %d deliveries, or a wrong value", i, j.Partition, j.deliveries)
		}
	}
}
