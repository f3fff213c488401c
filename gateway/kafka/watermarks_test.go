package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/id"
)

// backlogged is a broker whose partitions all have a batch to read.
type backlogged struct {
	deferring
	batch []byte
}

func (b *backlogged) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Batches: [][]byte{b.batch}, LogStart: 3, HighWatermark: 9})
	return func() {}
}

func TestUnreadPartitionsHaveWatermarks(t *testing.T) {
	for _, memoryExhausted := range []bool{false, true} {
		b := &backlogged{deferring{stubBroker: newStubBroker(t, nil)}, produceOne(t, 1, -1).Topics[0].Partitions[0].Records}
		s, shared, frames := newTestSession(b)
		if memoryExhausted && !shared.Bytes.Account("other").Hold().Try(s.cfg.Limits.InflightBytesInAll) {
			t.Fatal("no room")
		}
		r := &kmsg.FetchRequest{Version: 11, MaxBytes: 1, Topics: []kmsg.FetchRequestTopic{
			{Topic: "ab", Partitions: make([]kmsg.FetchRequestTopicPartition, 40)},
		}}
		if memoryExhausted {
			r.MaxBytes = 50 << 20
			shared.Bytes.Hold().Try(s.cfg.Limits.InflightBytesInAll/32 - 64<<10) // what a small client may still take
		}
		submit(t, s, shared, r)
		b.completeAll()
		resp := read[*kmsg.FetchResponse](t, r, (*frames)[0])
		if len(b.calls) == 0 || memoryExhausted != (resp.ThrottleMillis > 0) {
			t.Fatalf("%d partitions were not read, throttled for %d ms", len(b.calls), resp.ThrottleMillis)
		}
		for i, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != codeNone || p.LogStartOffset != 3 || p.HighWatermark != 9 || p.LastStableOffset != 9 {
				t.Fatalf("memory exhausted %v, part %d: %+v", memoryExhausted, i, p)
			}
		}
	}
}
