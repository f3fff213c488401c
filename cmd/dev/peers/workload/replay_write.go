package workload

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	produceVersion = 11
	inFlight       = 5 // requests per connection, as in Kafka's Java producer
)

// Positions in a record batch.
const (
	batchLengthAt = 8  // after the base offset
	batchPrefix   = 12 // the bytes that the length does not count
	batchCRCAt    = 17 // a broker changes nothing from here on
	batchCountAt  = 57
	batchHeader   = 61
)

// encodeBatch returns an uncompressed batch of the workload's values, without a producer ID.
func (t *target) encodeBatch(now time.Time) []byte {
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(t.batch - 1), NumRecords: int32(t.batch),
		FirstTimestamp: now.UnixMilli(), MaxTimestamp: now.UnixMilli(), ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	for i := range t.batch {
		r := kmsg.Record{OffsetDelta: int32(i), Value: t.value(i)}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a length of 0 takes one byte
		b.Records = r.AppendTo(b.Records)
	}
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[batchLengthAt:], uint32(len(encoded)-batchPrefix))
	binary.BigEndian.PutUint32(encoded[batchCRCAt:], crc32.Checksum(encoded[batchCRCAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}

// replayWriter is the load of replayed writes. Each connection repeats one encoded request, which
// has a batch for every partition that its broker leads. The client thus uses almost no CPU.
type replayWriter struct {
	producers // without clients
	encoded   []byte
}

func openReplayWriter(ctx context.Context, t target) (w *replayWriter, err error) {
	w = &replayWriter{producers: producers{target: t}, encoded: t.encodeBatch(time.Now())}
	w.start, w.before, err = w.ends(ctx)
	return w, err
}

// Run writes for d, or until the run has written MaxBytes.
func (w *replayWriter) Run(ctx context.Context, d time.Duration) (Result, error) {
	before := w.bytes.Load()
	return w.write(ctx, func(began time.Time, _ *connection) bool {
		return time.Since(began) < d && (w.MaxBytes == 0 || w.bytes.Load()-before < w.MaxBytes)
	})
}

// fill writes n batches to every partition.
func (w *replayWriter) fill(ctx context.Context, n int) error {
	sent := make([]atomic.Int64, w.Partitions) // by a leader's first partition
	_, err := w.write(ctx, func(_ time.Time, c *connection) bool { return sent[c.partitions[0]].Add(1) <= int64(n) })
	return err
}

// write connects to the current leaders, and sends requests while more returns true.
func (w *replayWriter) write(ctx context.Context, more func(began time.Time, c *connection) bool) (Result, error) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	all, err := w.dialLeaders(ctx, w.connections)
	if err != nil {
		return Result{}, err
	}
	return w.measure(ctx, func(began time.Time) {
		if err := eachConnection(all, func(c *connection) error {
			return w.replay(c, func() bool { return more(began, c) })
		}); err != nil {
			err = fmt.Errorf("produce: %w", err)
			w.failure.CompareAndSwap(nil, &err)
		}
	})
}

// replay keeps inFlight requests outstanding while more returns true, and then awaits the rest.
func (w *replayWriter) replay(c *connection, more func() bool) error {
	topic := kmsg.ProduceRequestTopic{Topic: w.topic}
	for _, p := range c.partitions {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: w.encoded})
	}
	frame := encode(&kmsg.ProduceRequest{
		Version: produceVersion, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic},
	})
	response := &kmsg.ProduceResponse{Version: produceVersion}
	for outstanding, sending := 0, true; sending || outstanding > 0; {
		if sending && outstanding < inFlight {
			if sending = more(); sending {
				if _, err := c.Write(frame); err != nil {
					return err
				}
				w.bytes.Add(int64(len(frame)))
				outstanding++
			}
			continue
		}
		if err := c.receive(response); err != nil {
			return err
		}
		outstanding--
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("partition %d: %w", p.Partition, err)
				}
			}
			w.acked.Add(int64(len(t.Partitions) * w.batch))
		}
	}
	return nil
}
