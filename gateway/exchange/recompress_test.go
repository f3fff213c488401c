package exchange

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// slowBroker appends batches, and runs timers, only when the test lets it.
type slowBroker struct {
	Broker
	pending  []func()
	appended map[int32][]id.Timestamp // first timestamps, by partition number
}

func (b *slowBroker) Now() partitions.Moment          { return partitions.Moment{} }
func (b *slowBroker) NewStream() uint64               { return 1 }
func (b *slowBroker) After(_ time.Duration, f func()) { b.pending = append(b.pending, f) }

func (b *slowBroker) Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.pending = append(b.pending, func() {
		h, err := batch.Verify(q.Batch)
		if h.Codec() == batch.None {
			b.appended[p.Number] = append(b.appended[p.Number], h.FirstTimestamp)
		}
		done(partitions.ProduceAnswer{Err: err})
	})
}

// Batches that grow a thousandfold stay within the budget and its reserve, wait for room, and keep
// their order, whether the budget has some room for them or none.
func TestRecompressionStaysWithinTheBudget(t *testing.T) {
	const budget, grown, batches = 1 << 20, 100 << 10, 60
	for _, taken := range []int{0, budget} {
		limits := Limits{InflightBytesInAll: budget}.WithDefaults()
		shared, broker := NewShared(limits, 1), &slowBroker{appended: map[int32][]id.Timestamp{}}
		admission := shared.Admission(&limits, partitions.Settings{MaxBatchBytes: 1 << 20, Recompress: true}, 0)
		request, pipeline := shared.Bytes.Hold(), NewPipeline(broker)
		request.Try(taken)
		peak, converted, want := 0, 0, map[int32][]id.Timestamp{}
		for i := range int32(batches) {
			value := make([]byte, grown)
			codec := []batch.Codec{batch.Zstd, batch.None}[i/3%2] // those that need no conversion must not pass
			next := Append{
				Partition: id.Partition{Number: i % 3}, Deadline: time.Hour,
				Produce: partitions.Produce{Batch: batchOf(t, codec, value, id.Timestamp(i))},
				Done: func(a partitions.ProduceAnswer) {
					if a.Err != nil {
						t.Errorf("batch %d: %v", i, a.Err)
					}
				},
			}
			if err := admission.Recompress(&next, request, func(f func()) { f() }); err != nil {
				t.Fatal(err)
			}
			if codec != batch.None && len(next.Produce.Batch) > grown {
				converted += len(next.Produce.Batch)
			}
			if charged := shared.Bytes.Used() - taken; converted > charged {
				t.Fatalf("%d bytes of converted batches are held, and %d are charged", converted, charged)
			}
			pipeline.Append(next)
			want[i%3] = append(want[i%3], id.Timestamp(i))
		}
		for step := 0; step < len(broker.pending) && step < 100*batches; step++ {
			peak = max(peak, shared.Bytes.Used())
			broker.pending[step]()
		}
		for number, times := range want {
			if got := broker.appended[number]; !slices.Equal(got, times) {
				t.Errorf("with %d bytes taken, partition %d has %v, want %v", taken, number, got, times)
			}
		}
		if used := shared.Bytes.Used(); peak < budget-grown || peak > budget+budget/spareShare || used != taken {
			t.Errorf("with %d bytes taken, the peak was %d and %d remain", taken, peak, used)
		}
	}
}
