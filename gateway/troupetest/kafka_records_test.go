package troupetest_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// oneRecordBatch returns a batch of one record with the given value and timestamp.
func oneRecordBatch(t *testing.T, value string, at id.Timestamp) []byte {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	b.Append(at, nil, []byte(value), nil)
	whole, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return whole
}

// produceRequest writes a batch to partition 0 of a topic.
func produceRequest(version, acks int16, topic string, records []byte) *kmsg.ProduceRequest {
	r := kmsg.NewPtrProduceRequest()
	p, t := kmsg.NewProduceRequestTopicPartition(), kmsg.NewProduceRequestTopic()
	p.Records, t.Topic = records, topic
	t.Partitions = append(t.Partitions, p)
	r.Version, r.Acks, r.Topics = version, acks, append(r.Topics, t)
	return r
}

// fetchRequest reads partition 0 of a topic.
func fetchRequest(version int16, topic string, from int64, wait int32) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	p, t := kmsg.NewFetchRequestTopicPartition(), kmsg.NewFetchRequestTopic()
	p.FetchOffset, p.PartitionMaxBytes, t.Topic = from, 1<<20, topic
	t.Partitions = append(t.Partitions, p)
	r.Version, r.MinBytes, r.MaxBytes, r.MaxWaitMillis, r.Topics = version, 1, 1<<20, wait, append(r.Topics, t)
	return r
}

// Every advertised version of Produce, Fetch and ListOffsets works. The batch headers lack the max
// timestamp, as those of old clients do.
func TestKafkaRecordsInEveryVersion(t *testing.T) {
	const at = 1_700_000_000_000
	l := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("orders", 1)))
	var end int64
	for version := int16(3); version <= 11; version++ {
		time := at + id.Timestamp(version)
		if version == 7 {
			time = at + 100 // the newest is not the last
		}
		b := oneRecordBatch(t, "v", time)
		batch.StampNewest(b, -1)
		p := l.roundTrip(produceRequest(version, -1, "orders", b)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.BaseOffset != end || p.LogAppendTime != -1 {
			t.Fatalf("Produce %d: %+v", version, p)
		}
		end++
	}
	for version := int16(0); version <= 2; version++ {
		if p := l.roundTrip(produceRequest(version, -1, "orders", oneRecordBatch(t, "v", at))).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; p.ErrorCode != 43 {
			t.Errorf("Produce %d: %+v", version, p)
		}
	}
	for version := int16(4); version <= 12; version++ {
		for isolation := range int8(2) {
			r := fetchRequest(version, "orders", 2, 0)
			r.IsolationLevel = isolation
			p := l.roundTrip(r).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			h, err := batch.Verify(p.RecordBatches)
			if p.ErrorCode != 0 || p.HighWatermark != end || err != nil || h.BaseOffset != 2 || h.MaxTimestamp != at+5 {
				t.Errorf("Fetch %d: %+v, %+v, %v", version, p, h, err)
			}
		}
		if p := l.roundTrip(fetchRequest(version, "orders", end, 0)).(*kmsg.FetchResponse).Topics[0].Partitions[0]; p.ErrorCode != 0 || p.RecordBatches == nil || len(p.RecordBatches) != 0 {
			t.Errorf("Fetch %d at the end: %+v", version, p)
		}
		if p := l.roundTrip(fetchRequest(version, "orders", end+1, 0)).(*kmsg.FetchResponse).Topics[0].Partitions[0]; p.ErrorCode != 1 {
			t.Errorf("Fetch %d behind the end: %+v", version, p)
		}
	}
	for version := int16(1); version <= 8; version++ {
		places := map[int64][2]int64{-1: {end, -1}, -2: {0, -1}, at + 5: {2, at + 5}, at + 1000: {-1, -1}}
		if version >= 7 {
			places[-3] = [2]int64{4, at + 100}
		}
		if version >= 8 {
			places[-4] = places[-2]
		}
		for when, want := range places {
			r := kmsg.NewPtrListOffsetsRequest()
			p, topic := kmsg.NewListOffsetsRequestTopicPartition(), kmsg.NewListOffsetsRequestTopic()
			p.Timestamp, topic.Topic = when, "orders"
			topic.Partitions = append(topic.Partitions, p)
			r.Version, r.Topics = version, append(r.Topics, topic)
			if got := l.roundTrip(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]; got.ErrorCode != 0 || got.Offset != want[0] || got.Timestamp != want[1] {
				t.Errorf("ListOffsets %d at %d: %+v, want %v", version, when, got, want)
			}
		}
	}
}

// Responses come in request order, even if some are ready earlier. A Produce with acks=0 gets none.
func TestKafkaAnswersKeepTheOrder(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	l := dialKafka(t, b)
	waits, versions := fetchRequest(4, "orders", 0, 60_000), kmsg.NewPtrApiVersionsRequest()
	l.send(waits)
	l.send(versions)
	silent := produceRequest(3, 0, "orders", oneRecordBatch(t, "wakes the first", 1))
	l.send(silent)
	l.send(versions)
	if p := l.receive(waits, 1).(*kmsg.FetchResponse).Topics[0].Partitions[0]; !bytes.Contains(p.RecordBatches, []byte("wakes the first")) {
		t.Errorf("%+v", p)
	}
	l.receive(versions, 2)
	l.receive(versions, 4)

	l.send(produceRequest(3, 0, "nowhere", oneRecordBatch(t, "x", 1))) // closing the connection is the only way to report this error
	_ = l.conn.SetReadDeadline(time.Now().Add(time.Minute))
	if got, err := io.ReadAll(l.conn); err != nil || len(got) > 0 {
		t.Errorf("%q, %v", got, err)
	}
}
