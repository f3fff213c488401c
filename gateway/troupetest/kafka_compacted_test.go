package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// Fetch, ListOffsets and OffsetForLeaderEpoch find the surviving records of a compacted partition.
func TestKafkaReadsCompactedBatches(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithCompactedTopic("orders", 1))
	type record struct {
		key  string
		time int64
	}
	// One leader epoch for each line. Offsets 1, 2, 6 and 8 survive: none of the second epoch, and
	// not the record with the max timestamp.
	var epochs []int32 // by offset
	for _, records := range [][]record{
		{{"a", 10}, {"b", 30}, {"c", 20}, {"a", 90}},
		{{"a", 40}, {"d", 45}},
		{{"d", 70}, {"a", 50}, {"a", 60}},
	} {
		c := b.Client(t)
		for _, r := range records {
			one := &client.Record{Topic: "orders", Key: []byte(r.key), Value: []byte("v"), Timestamp: time.UnixMilli(r.time)}
			if err := c.ProduceSync(t.Context(), one); err != nil {
				t.Fatal(err)
			}
		}
		epochs = append(epochs, slices.Repeat([]int32{listOffsetAt(t, dialKafka(t, b), -1).LeaderEpoch}, len(records))...)
		b.Restart(t)
	}
	if err := b.Compact(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	for range 2 { // before and after a restart
		checkCompactedReads(t, dialKafka(t, b), epochs)
		b.Restart(t)
	}

	// Unlike Kafka's DeleteRecords, the native request works under cleanup.policy=compact.
	if _, err := b.Client(t).DeleteRecords(t.Context(), "orders", map[int32]id.Offset{0: 2}); err != nil {
		t.Fatal(err)
	}
	if got := listOffsetAt(t, dialKafka(t, b), 0); got.Offset != 2 {
		t.Errorf("the oldest record after a trim: %+v", got)
	}
}

func checkCompactedReads(t *testing.T, l *kafkaConn, epochs []int32) {
	t.Helper()
	const earliest, maxTimestamp = -2, -3
	for query, want := range map[int64][2]int64{
		earliest: {0, -1}, maxTimestamp: {6, 70}, 0: {1, 30}, 20: {1, 30}, 31: {6, 70}, 71: {-1, -1},
	} {
		got := listOffsetAt(t, l, query)
		if [2]int64{got.Offset, got.Timestamp} != want || got.LeaderEpoch != -1 && got.LeaderEpoch != epochs[want[0]] {
			t.Errorf("ListOffsets at %d: got %+v, want offset and timestamp %v; epochs %v", query, got, want, epochs)
		}
	}
	// An end that is too low would look like a truncation to a consumer.
	for first, end := range map[int]int64{0: 4, 4: 6, 6: 9} {
		if got := endOfEpoch(t, l, epochs[first]); got.EndOffset < end || got.EndOffset > 9 {
			t.Errorf("epoch %d of %v: got %+v, want an end offset from %d to 9", epochs[first], epochs, got, end)
		}
	}
	survivors := []id.Offset{1, 2, 6, 8}
	for from := range id.Offset(len(epochs)) {
		var got []id.Offset
		for at := from; at < id.Offset(len(epochs)); {
			p := l.roundTrip(fetchRequest(12, "orders", int64(at), 0)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			if p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
				t.Fatalf("fetch from %d: %+v", at, p)
			}
			for rest := p.RecordBatches; len(rest) > 0; {
				h, _ := batch.ParseHeader(rest)
				records, err := batch.Decode(nil, rest, 1<<20)
				if err != nil || len(records) == 0 || h.BaseOffset > at || h.NextOffset() <= at {
					t.Fatalf("at offset %d: batch %+v, %v", at, h, err)
				}
				for _, r := range records {
					if h.Term != epochs[r.Offset] {
						t.Errorf("offset %d has epoch %d, want %d", r.Offset, h.Term, epochs[r.Offset])
					}
					if r.Offset >= from {
						got = append(got, r.Offset)
					}
				}
				at, rest = h.NextOffset(), rest[h.Size():]
			}
		}
		if i, _ := slices.BinarySearch(survivors, from); !slices.Equal(got, survivors[i:]) {
			t.Errorf("fetch from %d: got offsets %v, want %v", from, got, survivors[i:])
		}
	}
}
