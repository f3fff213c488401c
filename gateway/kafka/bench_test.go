package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// instantBroker completes everything at once and stores nothing, so that a benchmark measures only
// the session.
type instantBroker struct {
	stubBroker
	batches [][]byte
}

func (b instantBroker) Produce(_ id.Partition, _ partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{AppendTime: -1})
}

func (b instantBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Batches: b.batches, HighWatermark: 100})
	return func() {}
}

// batchOf returns a batch of n records of some forty bytes.
func batchOf(b testing.TB, n int) []byte {
	builder := batch.NewBuilder(batch.None)
	for range n {
		builder.Append(1, nil, []byte("a value of some forty bytes, as logs have"), nil)
	}
	whole, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		b.Fatal(err)
	}
	return whole
}

// benchmarkSession drives one request through a session, from the frame's bytes to the reply's.
func benchmarkSession(b *testing.B, broker instantBroker, r kmsg.Request, bytes int) {
	s, shared, frames := newTestSession(broker)
	payload := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:]
	b.ReportAllocs()
	b.SetBytes(int64(bytes))
	for b.Loop() {
		if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil {
			b.Fatal(err)
		}
		*frames = (*frames)[:0]
	}
}

func BenchmarkSessionProduce(b *testing.B) {
	for _, n := range []int{1, 100, 10_000} {
		b.Run(fmt.Sprint("records=", n), func(b *testing.B) {
			data := batchOf(b, n)
			r := kmsg.NewPtrProduceRequest()
			r.Version, r.Acks = 9, -1
			r.Topics = []kmsg.ProduceRequestTopic{{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}}}}
			benchmarkSession(b, instantBroker{stubBroker: newStubBroker(b, nil)}, r, len(data))
		})
	}
}

func BenchmarkSessionFetch(b *testing.B) {
	data := batchOf(b, 100)
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes = 12, 1<<20
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: anyEpoch}}}}
	benchmarkSession(b, instantBroker{stubBroker: newStubBroker(b, nil), batches: [][]byte{data, data, data}}, r, 3*len(data))
}
