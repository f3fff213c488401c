package workload

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// StreamRecordBytes is the size of a Stream's key and value together.
	StreamRecordBytes = 1000
	// StreamWindow is the default of Stream.Window.
	StreamWindow    = 30_000
	streamKeyBytes  = 8
	streamProducers = 2
	// streamTick is the time between two bursts at a fixed rate.
	streamTick = time.Millisecond
	// The default batch sizes of Kafka's Java producer and of franz-go.
	smallBatch, largeBatch = 16 << 10, 1_000_000
)

// Streaming returns a workload of the kind Follow with one consumer. It writes bytesPerSecond, or as
// fast as it can if that is 0. Batches are small with more than 6 partitions.
func Streaming(partitions int, bytesPerSecond float64) Workload {
	w := Workload{Kind: Follow, Partitions: partitions, rate: bytesPerSecond, batchBytes: largeBatch,
		valueBytes: StreamRecordBytes - streamKeyBytes}
	if partitions > 6 {
		w.batchBytes = smallBatch
	}
	return w
}

// Stream is the load of Follow. Each producer writes to the partitions in turn, as it would with
// random keys.
//
// A record's key is the time at which it was due, in nanoseconds since the epoch field. Latency
// counts from then, so a stall counts against every record that it delays.
type Stream struct {
	producers
	// Ledger, unless nil, receives the acknowledged records. Set it between runs.
	Ledger *Ledger
	// Window is how many records the producers together may be ahead of the slowest consumer.
	Window int64

	epoch     time.Time
	sent      int64
	pool      sync.Pool
	done      func(*kgo.Record, error) // s.acknowledge, allocated once
	consumers []*streamConsumer
	consuming sync.WaitGroup
}

// streamConsumer follows all partitions.
type streamConsumer struct {
	client   *kgo.Client
	received atomic.Int64

	mu        sync.Mutex
	latencies *hdrhistogram.Histogram // of this run, in microseconds
}

func newLatencies() *hdrhistogram.Histogram { return hdrhistogram.New(1, time.Hour.Microseconds(), 3) }

// OpenStream connects the clients to an empty topic, and passes a record from each producer through
// each partition to each consumer.
func (w Workload) OpenStream(ctx context.Context, seeds []string, topic string) (_ *Stream, err error) {
	s := &Stream{epoch: time.Now(), Window: StreamWindow}
	s.target, s.done = target{Workload: w, seeds: seeds, topic: topic, values: newValues(w.valueBytes)}, s.acknowledge
	s.pool.New = func() any { return new(kgo.Record) }
	if err := s.connect(ctx, streamProducers, kgo.ProducerLinger(linger), kgo.ProducerBatchMaxBytes(w.batchBytes),
		kgo.RecordPartitioner(kgo.ManualPartitioner())); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	for i := range max(w.groups, 1) {
		options := []kgo.Opt{kgo.ConsumeTopics(topic)}
		if w.groups > 0 {
			options = append(options, kgo.ConsumerGroup(fmt.Sprint(topic, ".", i)))
		}
		c := &streamConsumer{latencies: newLatencies()}
		if c.client, err = s.client(options...); err != nil {
			return nil, err
		}
		s.consumers = append(s.consumers, c)
		s.consuming.Go(func() { s.failure.CompareAndSwap(nil, new(s.follow(c))) })
	}
	_, err = s.run(ctx, func(began time.Time) { s.send(int64(streamProducers*w.Partitions), began) })
	return s, err
}

// Run writes for d, or until it has written MaxBytes.
func (s *Stream) Run(ctx context.Context, d time.Duration) (Result, error) {
	before := s.sent
	return s.RunWhile(ctx, func(due time.Duration) bool {
		return due < d && (s.MaxBytes == 0 || (s.sent-before)*StreamRecordBytes < s.MaxBytes)
	})
}

// RunWhile writes while more returns true for the time at which the next records are due, and then
// waits until the consumers have all records.
func (s *Stream) RunWhile(ctx context.Context, more func(due time.Duration) bool) (Result, error) {
	before := s.sent
	return s.run(ctx, func(began time.Time) {
		for tick := time.Duration(0); s.awaitConsumers(ctx, s.Window); tick += streamTick {
			due, n := time.Since(began), int64(chunk)
			if s.rate > 0 {
				due, n = tick, before+int64((tick+streamTick).Seconds()*s.rate/StreamRecordBytes)-s.sent
				sleepUntil(began.Add(due))
			}
			if !more(due) {
				return
			}
			s.send(n, began.Add(due))
		}
	})
}

func (s *Stream) run(ctx context.Context, produce func(began time.Time)) (Result, error) {
	r, err := s.measure(ctx, func(began time.Time) {
		produce(began)
		s.awaitConsumers(ctx, 0) // measure reports a failure
	})
	all := newLatencies()
	for _, c := range s.consumers {
		c.mu.Lock()
		all.Merge(c.latencies)
		c.latencies.Reset()
		c.mu.Unlock()
	}
	r.P50 = time.Duration(all.ValueAtQuantile(50)) * time.Microsecond
	r.P99 = time.Duration(all.ValueAtQuantile(99)) * time.Microsecond
	return r, err
}

func (s *Stream) send(n int64, due time.Time) {
	for end := s.sent + n; s.sent < end; s.sent++ {
		r := s.pool.Get().(*kgo.Record)
		*r = kgo.Record{
			Key: binary.BigEndian.AppendUint64(r.Key[:0], uint64(due.Sub(s.epoch))), Value: s.value(int(s.sent)),
			Partition: int32(s.sent / streamProducers % int64(s.Partitions)), Timestamp: due,
		}
		s.clients[s.sent%streamProducers].Produce(context.Background(), r, s.done)
	}
}

func (s *Stream) acknowledge(r *kgo.Record, err error) {
	if err == nil && s.Ledger != nil {
		s.Ledger.add(r)
	}
	s.count(r, err)
	s.pool.Put(r)
}

// awaitConsumers waits until no consumer lacks more than lag records. It reports false if a client
// has failed or ctx has ended.
func (s *Stream) awaitConsumers(ctx context.Context, lag int64) bool {
	healthy := func() bool { return ctx.Err() == nil && s.failure.Load() == nil }
	for _, c := range s.consumers {
		for s.sent-c.received.Load() > lag && healthy() {
			time.Sleep(streamTick)
		}
	}
	return healthy()
}

// follow checks the offset and size of every record, until one is wrong or the client is closed.
func (s *Stream) follow(c *streamConsumer) (err error) {
	for next := make([]int64, s.Partitions); ; {
		fetches := c.client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("fetch: %w", err)
		}
		now := time.Since(s.epoch)
		c.mu.Lock()
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] || len(r.Key) != streamKeyBytes || len(r.Value) != s.valueBytes {
				err = fmt.Errorf("partition %d returned a wrong record for offset %d", r.Partition, next[r.Partition])
			} else {
				err = c.latencies.RecordValue((now - time.Duration(binary.BigEndian.Uint64(r.Key))).Microseconds())
			}
			if err != nil {
				break
			}
			next[r.Partition]++
		}
		c.mu.Unlock()
		if err != nil {
			return err
		}
		c.received.Add(int64(fetches.NumRecords()))
	}
}

// AcknowledgedBytes returns the size of all acknowledged records. It may be called during a run.
func (s *Stream) AcknowledgedBytes() int64 { return s.acked.Load() * StreamRecordBytes }

// Close closes the clients. It may be called again.
func (s *Stream) Close() {
	s.producers.Close()
	for _, c := range s.consumers {
		c.client.Close()
	}
	s.consuming.Wait()
	s.clients, s.consumers = nil, nil
}
