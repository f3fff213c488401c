package workload

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// BulkValueBytes is the size of the records that Topic.Load writes.
const BulkValueBytes = 1000

// Load appends records with random values, in uncompressed batches of 256 KiB.
func (t Topic) Load(ctx context.Context, seeds []string, records int64) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic(t.Name), kgo.DisableClientMetrics(),
		kgo.ProducerBatchMaxBytes(256<<10), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(linger),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer c.Close()
	var failure atomic.Pointer[error]
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			failure.CompareAndSwap(nil, new(err))
		}
	}
	values := newValues(BulkValueBytes)
	for i := int64(0); i < records && failure.Load() == nil; i++ {
		c.Produce(ctx, &kgo.Record{Value: values[i%valueCount], Partition: int32(i % int64(t.Partitions))}, done)
	}
	if err := c.Flush(ctx); err != nil || failure.Load() == nil {
		return err
	}
	return *failure.Load()
}

// Await polls the sum of the topic's end offsets until reached returns true or ctx ends. It calls
// reached with 0 while the topic does not exist.
func (t Topic) Await(ctx context.Context, seeds []string, reached func(total int64) bool) error {
	c, err := newAdmin(seeds, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	return retry(ctx, func() error {
		ends, err := endOffsets(ctx, c, t.Name, t.Partitions)
		var total int64
		for _, end := range ends {
			total += end
		}
		if reached(total) {
			return nil
		}
		return errors.Join(fmt.Errorf("topic %s has %d records", t.Name, total), err)
	})
}
