package workload

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// paceTick is the time between two bursts of a Paced producer.
const paceTick = 2 * time.Millisecond

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Paced is the only producer of a new topic. It is idempotent and retries without limit, so a record's
// offset is known in advance. A value has these parts, big endian:
//
//	partition u32 | offset u64 | random bytes | CRC-32C of the preceding bytes u32
type Paced struct {
	// Ends has the number of records that were sent to each partition.
	Ends []int64

	client *kgo.Client
	values [][]byte
}

// NewPaced returns a producer of uncompressed values of BulkValueBytes. The caller must close it.
func (t Topic) NewPaced(seeds []string, linger time.Duration) (*Paced, error) {
	c, err := (&target{seeds: seeds}).client(kgo.DefaultProduceTopic(t.Name), kgo.ProducerLinger(linger),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	return &Paced{Ends: make([]int64, t.Partitions), client: c, values: newValues(BulkValueBytes)}, nil
}

// Close closes the connections.
func (p *Paced) Close() { p.client.Close() }

// Write sends records at an even rate over d, in bursts that go to the given partitions in turn, or
// to all. It returns once all are acknowledged. Latency counts from the time at which a record was
// due, so a stall counts against every record that it delays.
func (p *Paced) Write(ctx context.Context, records int64, d time.Duration, partitions ...int32) (p99 time.Duration, err error) {
	if len(partitions) == 0 {
		for i := range p.Ends {
			partitions = append(partitions, int32(i))
		}
	}
	defer context.AfterFunc(ctx, p.Close)() // an idempotent send in flight ignores its context
	var failure atomic.Pointer[error]
	latencies, ticks, began := make([]time.Duration, records), int64(max(d/paceTick, 1)), time.Now()
	for tick, sent := int64(0), int64(0); tick < ticks && failure.Load() == nil && ctx.Err() == nil; tick++ {
		due := began.Add(time.Duration(tick) * paceTick)
		sleepUntil(due)
		for ; sent < records*(tick+1)/ticks; sent++ {
			latency := &latencies[sent]
			p.client.Produce(ctx, p.next(partitions[tick%int64(len(partitions))]), func(_ *kgo.Record, err error) {
				if *latency = time.Since(due); err != nil {
					failure.CompareAndSwap(nil, new(err))
				}
			})
		}
	}
	if err := p.client.Flush(ctx); err != nil {
		return 0, err
	}
	if failed := failure.Load(); failed != nil {
		return 0, fmt.Errorf("produce: %w", *failed)
	}
	slices.Sort(latencies)
	return latencies[records*99/100], ctx.Err()
}

func (p *Paced) next(partition int32) *kgo.Record {
	offset := p.Ends[partition]
	p.Ends[partition]++
	value := slices.Clone(p.values[offset%valueCount])
	binary.BigEndian.PutUint32(value, uint32(partition))
	binary.BigEndian.PutUint64(value[4:], uint64(offset))
	checked := len(value) - crc32.Size
	binary.BigEndian.PutUint32(value[checked:], crc32.Checksum(value[:checked], castagnoli))
	return &kgo.Record{Partition: partition, Value: value}
}

// ReadPaced reads the records of a Paced producer from offset 0 to the given ends, with franz-go's
// defaults, and returns the size of their values. It reads at most bytesPerSecond, unless that is 0.
func (t Topic) ReadPaced(ctx context.Context, seeds []string, ends []int64, bytesPerSecond float64) (bytes int64, err error) {
	from := map[int32]kgo.Offset{}
	for i := range ends {
		from[int32(i)] = kgo.NewOffset().At(0)
	}
	c, err := (&target{seeds: seeds}).client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.Name: from}))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for next, began := make([]int64, len(ends)), time.Now(); !slices.Equal(next, ends); {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return bytes, fmt.Errorf("fetch at offsets %v of %v: %w", next, ends, err)
		}
		for r := range fetches.RecordsAll() {
			if next[r.Partition] == ends[r.Partition] {
				continue
			}
			if want := next[r.Partition]; r.Offset != want || len(r.Value) != BulkValueBytes ||
				int64(binary.BigEndian.Uint64(r.Value[4:])) != want {
				return bytes, fmt.Errorf("partition %d did not return the record of offset %d", r.Partition, want)
			}
			bytes += BulkValueBytes
			if next[r.Partition]++; next[r.Partition] == ends[r.Partition] {
				c.PauseFetchPartitions(map[string][]int32{t.Name: {r.Partition}})
			}
		}
		if bytesPerSecond > 0 {
			time.Sleep(time.Until(began.Add(time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second)))))
		}
	}
	return bytes, nil
}

// Skim fetches the topic's batches from offset 0 to at least the given ends, and returns their size.
// Like the replayed reads, it looks only at their headers.
func (t Topic) Skim(ctx context.Context, seeds []string, ends []int64) (int64, error) {
	ctx, disconnect := context.WithCancel(ctx)
	defer disconnect()
	all, err := (&target{Workload: Workload{Partitions: t.Partitions}, seeds: seeds, topic: t.Name}).dialLeaders(ctx, 1)
	if err != nil {
		return 0, err
	}
	var bytes atomic.Int64
	walk := func(batches []byte, next int64) (int64, error) {
		for be := binary.BigEndian; len(batches) >= batchHeader; {
			size := batchPrefix + int(be.Uint32(batches[batchLengthAt:]))
			if int64(be.Uint64(batches)) != next || size < batchHeader || size > len(batches) {
				return 0, fmt.Errorf("wrong batch header for offset %d", next)
			}
			bytes.Add(int64(size))
			batches, next = batches[size:], next+int64(be.Uint32(batches[batchCountAt:]))
		}
		return next, nil
	}
	err = eachConnection(all, func(c *connection) error { return c.fetchAll(t.Name, ends, walk) })
	return bytes.Load(), err
}
