package workload

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reader is the load of Read. Record i of its data set is in partition i % Partitions.
type reader struct{ target }

// openReader writes the data set. It flushes by hand, so that every system stores the same batches
// however fast it is.
func openReader(ctx context.Context, t target) (Load, error) {
	p := &producers{target: t}
	if err := p.connect(ctx, 1, kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner())); err != nil {
		return nil, err
	}
	defer p.Close()
	for i := 0; i < t.records; {
		if _, err := p.measure(ctx, func(time.Time) {
			for end := min(i+t.batch*t.Partitions, t.records); i < end; i++ {
				p.clients[0].Produce(ctx, &kgo.Record{Value: t.value(i), Partition: int32(i % t.Partitions)}, p.count)
			}
		}); err != nil {
			return nil, err
		}
	}
	return &reader{t}, p.Verify(ctx)
}

// consumer returns a client that reads every partition from the given offsets.
func (t *target) consumer(from []int64) (*kgo.Client, error) {
	offsets := map[int32]kgo.Offset{}
	for p, offset := range from {
		offsets[int32(p)] = kgo.NewOffset().At(offset)
	}
	return t.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.topic: offsets}))
}

// Run reads the whole data set as often as it takes to fill d.
func (r *reader) Run(ctx context.Context, d time.Duration) (total Result, err error) {
	for total.Elapsed < d {
		elapsed, err := r.pass(ctx, false)
		if err != nil {
			return Result{}, err
		}
		total.Records += int64(r.records)
		total.Elapsed += elapsed
	}
	return total, nil
}

// pass reads the data set with a new client. It checks every record's offset and length, and its
// content if compare is set.
func (r *reader) pass(ctx context.Context, compare bool) (time.Duration, error) {
	next := make([]int64, r.Partitions)
	began := time.Now()
	c, err := r.consumer(next)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for read := 0; read < r.records; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, fmt.Errorf("fetch after %d of %d records: %w", read, r.records, err)
		}
		for record := range fetches.RecordsAll() {
			p := record.Partition
			want := r.value(int(next[p])*r.Partitions + int(p))
			if record.Offset != next[p] || len(record.Value) != len(want) || compare && !bytes.Equal(record.Value, want) {
				return 0, fmt.Errorf("partition %d of %s returned a wrong record for offset %d", p, r.topic, next[p])
			}
			next[p]++
			read++
		}
	}
	return time.Since(began), nil
}

// Verify reads the data set once more and compares every byte.
func (r *reader) Verify(ctx context.Context) error {
	_, err := r.pass(ctx, true)
	return err
}

func (r *reader) Close() {}
