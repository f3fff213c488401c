package troupetest_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// createWith creates a topic of one partition with settings of the form name=value.
func createWith(t *testing.T, c *client.Client, name string, settings ...string) {
	t.Helper()
	chosen := map[string]string{}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		chosen[key] = value
	}
	if _, err := c.CreateTopic(t.Context(), name, 1, chosen); err != nil {
		t.Fatal(err)
	}
}

// timedBatch returns an idempotent batch with one record of the value for each time.
func timedBatch(t *testing.T, codec batch.Codec, sequence int32, value []byte, times ...id.Timestamp) []byte {
	t.Helper()
	b := batch.NewBuilder(codec)
	for _, at := range times {
		b.Append(at, nil, value, nil)
	}
	whole, err := b.Build(77, 0, sequence)
	if err != nil {
		t.Fatal(err)
	}
	return whole
}

// produceBatch writes a batch over the Kafka port.
func produceBatch(l *kafkaConn, topic string, b []byte) kmsg.ProduceResponseTopicPartition {
	return l.roundTrip(produceRequest(11, -1, topic, b)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

func fetchBatch(l *kafkaConn, topic string, offset int64) []byte {
	return l.roundTrip(fetchRequest(12, topic, offset, 0)).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
}

func errorText(p kmsg.ProduceResponseTopicPartition) string {
	if p.ErrorMessage == nil {
		return ""
	}
	return *p.ErrorMessage
}

// A record of 32 MiB is replicated, and read on both ports after its leader is killed.
func TestLargeRecord(t *testing.T) {
	testenv.Long(t)
	testenv.NoRace(t, "it writes 32 MiB three times")
	cluster := troupetest.StartCluster(t, 3)
	c := cluster.Client(t)
	createWith(t, c, "large", "max.message.bytes=33MiB", "replicas=3")
	value := make([]byte, 32<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(value)
	if err := c.ProduceExpect(t.Context(), "large", 0, 0, &client.Record{Value: value}); err != nil {
		t.Fatal(err)
	}
	leader := cluster.Leader("large", 0)
	cluster.Kill(t, leader)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Consume(ctx, "large", client.FromStart()); err != nil {
		t.Fatal(err)
	}
	for read := false; !read; {
		fetches := c.Poll(ctx)
		if ctx.Err() != nil {
			t.Fatal(fetches.Err())
		}
		for r := range fetches.Records() {
			read = true
			if !bytes.Equal(r.Value, value) {
				t.Errorf("read %d other bytes", len(r.Value))
			}
		}
	}
	var stored []byte
	for i := 1; i <= 2 && len(stored) == 0; i++ { // one of the two leads
		stored = fetchBatch(dialKafka(t, cluster.Broker((leader+i)%3)), "large", 0)
	}
	if _, err := batch.Verify(stored); err != nil || !bytes.Contains(stored, value) {
		t.Errorf("the Kafka port returned %d bytes: %v", len(stored), err)
	}
}

// A batch that is too large is rejected with the name of the limit that it exceeds.
func TestTooLargeNamesItsLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		limits        gateway.Limits
		setting, want string
		size          int
	}{
		{gateway.Limits{}, "0", "max.message.bytes", 1},
		{gateway.Limits{BatchBytes: 4 << 20}, "32MiB", "gateway.batch_bytes", 4 << 20},
		{gateway.Limits{}, "2147483647", "Troupe's maximum batch size", batch.MaxBytes},
	} {
		b := troupetest.Start(t, troupetest.WithLimits(c.limits))
		createWith(t, b.Client(t), "t", "max.message.bytes="+c.setting)
		got := produceBatch(dialKafka(t, b), "t", timedBatch(t, batch.None, 0, make([]byte, c.size), 1))
		if got.ErrorCode != kerr.MessageTooLarge.Code || !strings.Contains(errorText(got), c.want) {
			t.Errorf("max.message.bytes=%s: error %d, %q; want %q", c.setting, got.ErrorCode, errorText(got), c.want)
		}
	}
}

// compression.type decides the stored codec on both ports, and a retry is still recognised.
func TestCompressionType(t *testing.T) {
	b := troupetest.Start(t)
	c, l := b.Client(t, client.WithCompression(batch.LZ4)), dialKafka(t, b)
	value := bytes.Repeat([]byte("value "), 100)
	for name, want := range map[string]batch.Codec{
		"producer": batch.LZ4, "uncompressed": batch.None, "gzip": batch.Gzip, "snappy": batch.Snappy, "zstd": batch.Zstd,
	} {
		createWith(t, c, name, "compression.type="+name, "compression.gzip.level=9")
		for range 2 {
			if got := produceBatch(l, name, timedBatch(t, batch.LZ4, 0, value, 5, 6)); got.ErrorCode != 0 || got.BaseOffset != 0 {
				t.Errorf("%s: offset %d, %s", name, got.BaseOffset, errorText(got))
			}
		}
		if err := c.ProduceExpect(t.Context(), name, 0, 2, &client.Record{Value: value}); err != nil {
			t.Fatal(err)
		}
		for _, offset := range []int64{0, 2} {
			stored := fetchBatch(l, name, offset)
			h, _ := batch.ParseHeader(stored)
			records, err := batch.Decode(nil, stored, 1<<20)
			if err != nil || h.Codec() != want || !bytes.Equal(records[0].Value, value) {
				t.Errorf("%s, offset %d: stored with %v, %v", name, offset, h.Codec(), err)
			}
		}
	}
}

// Limits on what a compressed batch holds apply as in Kafka.
func TestLimitsAfterDecompression(t *testing.T) {
	b := troupetest.Start(t)
	c, l := b.Client(t), dialKafka(t, b)
	for i, tc := range []struct {
		settings []string
		codec    batch.Codec
		want     int16
	}{
		{[]string{"max.message.bytes=2000"}, batch.Gzip, 0},
		{[]string{"max.message.bytes=2000", "compression.type=uncompressed"}, batch.Gzip, kerr.MessageTooLarge.Code},
		{[]string{"max.message.bytes=2000", "compression.type=gzip"}, batch.None, kerr.MessageTooLarge.Code},
		{[]string{"max.decompressed.message.bytes=3007"}, batch.Gzip, 0},
		{[]string{"max.decompressed.message.bytes=3006"}, batch.Gzip, kerr.InvalidRecord.Code},
		{[]string{"max.decompressed.message.bytes=3006"}, batch.None, 0},
	} {
		createWith(t, c, fmt.Sprint(i), tc.settings...)
		if got := produceBatch(l, fmt.Sprint(i), timedBatch(t, tc.codec, 0, make([]byte, 3000), 1, 1)); got.ErrorCode != tc.want {
			t.Errorf("%v with %q: error %d, %q; want %d", tc.codec, tc.settings, got.ErrorCode, errorText(got), tc.want)
		}
	}
}

// Both timestamp bounds apply, 0 included. Records without a timestamp pass.
func TestTimestampBounds(t *testing.T) {
	const before, after, hour = "message.timestamp.before.max.ms=", "message.timestamp.after.max.ms=", 3_600_000
	b := troupetest.Start(t)
	c, l := b.Client(t), dialKafka(t, b)
	now := id.Timestamp(time.Now().UnixMilli())
	for i, tc := range []struct {
		settings []string
		times    []id.Timestamp
		rejected string // indexes of the rejected records
	}{
		{nil, []id.Timestamp{0, now + hour/2}, ""},
		{[]string{after + "0"}, []id.Timestamp{now, now + hour/2}, "1"},
		{[]string{before + "0"}, []id.Timestamp{now - 1, now + hour/2, -1}, "0"},
		{[]string{before + "3600000"}, []id.Timestamp{now - hour/2, now - 2*hour, now + 2*hour}, "12"},
		{[]string{before + "0", after + "0", "message.timestamp.type=LogAppendTime"}, []id.Timestamp{0, now + hour}, ""},
	} {
		createWith(t, c, fmt.Sprint(i), tc.settings...)
		got := produceBatch(l, fmt.Sprint(i), timedBatch(t, batch.Zstd, 0, nil, tc.times...))
		rejected := ""
		for _, r := range got.ErrorRecords {
			rejected += fmt.Sprint(r.RelativeOffset)
		}
		if rejected != tc.rejected || (got.ErrorCode == kerr.InvalidTimestamp.Code) != (rejected != "") {
			t.Errorf("%q: error %d for records %q, want %q: %s", tc.settings, got.ErrorCode, rejected, tc.rejected, errorText(got))
		}
	}
	err := c.ProduceExpect(t.Context(), "3", 0, 0, &client.Record{Timestamp: time.UnixMilli(1)})
	if err == nil || !strings.Contains(err.Error(), "message.timestamp.before.max.ms (currently 3600000)") {
		t.Errorf("on the native port: %v", err)
	}
}
