package troupetest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// franz returns a franz-go client, which is independent of this project.
func franz(t *testing.T, seeds []string, with ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(seeds...)}, with...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// plainRecord is a record in a form that both clients' records convert to.
type plainRecord struct {
	Key, Value string
	Null       bool // there is no value
	Headers    string
	Time       int64
}

func fromFranz(r *kgo.Record) plainRecord {
	p := plainRecord{Key: string(r.Key), Value: string(r.Value), Null: r.Value == nil, Time: r.Timestamp.UnixMilli()}
	for _, h := range r.Headers {
		p.Headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
	}
	return p
}

func fromOurs(r *client.Record) plainRecord {
	p := plainRecord{Key: string(r.Key), Value: string(r.Value), Null: r.Value == nil, Time: r.Timestamp.UnixMilli()}
	for _, h := range r.Headers {
		p.Headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
	}
	return p
}

// franzReads returns the next n records that a client gets.
func franzReads(t *testing.T, c *kgo.Client, n int) (all []*kgo.Record) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for len(all) < n {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d of %d records: %v", len(all), n, err)
		}
		all = append(all, fetches.Records()...)
	}
	return all
}

// Records that one client writes, with every codec, are what the other reads.
func TestKafkaAndOwnClientsReadEachOther(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("theirs", 1), troupetest.WithTopic("ours", 1))
	at := time.UnixMilli(1_700_000_000_000)
	var want []plainRecord
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		theirs := franz(t, []string{b.KafkaAddr()}, kgo.ProducerBatchCompression(codec), kgo.DefaultProduceTopic("theirs"))
		for j, r := range []*kgo.Record{
			{Key: []byte("k"), Value: []byte("something to compress compress compress compress compress")},
			{Value: nil, Key: []byte("gone")},
			{Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a"}}},
		} {
			r.Timestamp = at.Add(time.Duration(i*10+j) * time.Second)
			want = append(want, fromFranz(r))
			if err := theirs.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatalf("codec %d: %v", i, err)
			}
		}
	}
	c := b.Client(t)
	if err := c.Consume(t.Context(), "theirs", client.FromStart()); err != nil {
		t.Fatal(err)
	}
	var got []plainRecord
	var again []*client.Record
	for r, err := range c.Records(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		got, again = append(got, fromOurs(r)), append(again, &client.Record{
			Topic: "ours", Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp,
		})
		if len(got) == len(want) {
			break
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("what franz-go wrote: %s", diff)
	}
	if err := c.ProduceSync(t.Context(), again...); err != nil {
		t.Fatal(err)
	}
	got = got[:0]
	for _, r := range franzReads(t, franz(t, []string{b.KafkaAddr()}, kgo.ConsumeTopics("ours")), len(want)) {
		got = append(got, fromFranz(r))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("what our client wrote: %s", diff)
	}
}

// A Kafka client keeps producing and consuming while the leader of all partitions is killed. No
// record is lost or duplicated.
func TestKafkaClientsSurviveTheLeader(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3)
	if _, err := cluster.Client(t).CreateTopic(t.Context(), "orders", 1, map[string]string{"replicas": "3"}); err != nil {
		t.Fatal(err)
	}
	var seeds []string
	for i := range 3 {
		seeds = append(seeds, cluster.Broker(i).KafkaAddr())
	}
	const records, each = 3000, 1000
	writer := franz(t, seeds, kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(10*time.Millisecond))
	for i := range records {
		if i == each {
			if err := writer.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			leader := cluster.Leader("orders", 0)
			cluster.Kill(t, leader)
			defer cluster.Start(t, leader)
		}
		writer.Produce(t.Context(), kgo.StringRecord(fmt.Sprint(i)), func(_ *kgo.Record, err error) {
			if err != nil {
				t.Errorf("record %d: %v", i, err)
			}
		})
	}
	if err := writer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, r := range franzReads(t, franz(t, seeds, kgo.ConsumeTopics("orders")), records) {
		if string(r.Value) != fmt.Sprint(i) || r.Offset != int64(i) {
			t.Fatalf("record %d at offset %d is %s", i, r.Offset, r.Value)
		}
	}
}
