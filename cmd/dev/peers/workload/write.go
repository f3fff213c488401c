package workload

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// A writer has at most window records in flight, and waits for room for chunk records at a
	// time. Blocking in franz-go's Produce would cost a goroutine per record.
	window = 50_000
	chunk  = 250

	linger = 5 * time.Millisecond
)

// producers holds the producing clients of a load and counts what they wrote.
type producers struct {
	target
	clients []*kgo.Client
	start   []int64 // the end offsets before the first write
	before  int64   // their sum
	acked   atomic.Int64
	bytes   atomic.Int64
	failure atomic.Pointer[error] // the first one
}

// connect creates n producers and initializes their producer ids.
func (p *producers) connect(ctx context.Context, n int, options ...kgo.Opt) (err error) {
	if p.start, p.before, err = p.ends(ctx); err != nil {
		return err
	}
	codec := kgo.NoCompression()
	if p.valueBytes == 0 {
		codec = kgo.Lz4Compression()
	}
	options = append(options, kgo.DefaultProduceTopic(p.topic), kgo.ProducerBatchCompression(codec),
		kgo.MaxBufferedRecords(2*window), kgo.WithHooks(p))
	for range n {
		c, err := p.client(options...)
		if err == nil {
			p.clients = append(p.clients, c)
			err = retry(ctx, func() error { _, _, err := c.ProducerID(ctx); return err })
		}
		if err != nil {
			p.Close()
			return err
		}
	}
	return nil
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (p *producers) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() {
		p.bytes.Add(int64(bytes))
	}
}

// count is the callback for a record's result.
func (p *producers) count(_ *kgo.Record, err error) {
	if err != nil {
		failure := fmt.Errorf("produce: %w", err)
		p.failure.CompareAndSwap(nil, &failure)
		return
	}
	p.acked.Add(1)
}

// measure calls produce, waits for all acknowledgements and returns what was written meanwhile.
func (p *producers) measure(ctx context.Context, produce func(began time.Time)) (Result, error) {
	acked, bytes, began := p.acked.Load(), p.bytes.Load(), time.Now()
	produce(began)
	for _, c := range p.clients {
		if err := c.Flush(ctx); err != nil {
			return Result{}, fmt.Errorf("wait for acknowledgements: %w", err)
		}
	}
	if err := p.failure.Load(); err != nil {
		return Result{}, *err
	}
	return Result{Records: p.acked.Load() - acked, Bytes: p.bytes.Load() - bytes, Elapsed: time.Since(began)}, ctx.Err()
}

// Verify checks that the topic has grown by exactly the acknowledged records.
func (p *producers) Verify(ctx context.Context) error {
	_, total, err := p.ends(ctx)
	if err == nil && total-p.before != p.acked.Load() {
		err = fmt.Errorf("%d records were acknowledged, but %s grew by %d", p.acked.Load(), p.topic, total-p.before)
	}
	return err
}

func (p *producers) Close() {
	for _, c := range p.clients {
		c.Close()
	}
}

// writer is the load of Write and Memory.
type writer struct {
	producers
	room     chan struct{} // one element per chunk in flight
	finished atomic.Int64
	pool     sync.Pool
}

// openWriter uses franz-go's default partitioner for a few partitions, and round robin for many.
func openWriter(ctx context.Context, t target) (Load, error) {
	w := &writer{producers: producers{target: t}, room: make(chan struct{}, window/chunk)}
	w.pool.New = func() any { return new(kgo.Record) }
	options := []kgo.Opt{kgo.ProducerLinger(linger)}
	if t.Partitions > 6 {
		options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return w, w.connect(ctx, 1, options...)
}

func (w *writer) Run(ctx context.Context, d time.Duration) (Result, error) {
	done := func(r *kgo.Record, err error) {
		w.count(r, err)
		w.pool.Put(r)
		if w.finished.Add(1)%chunk == 0 {
			<-w.room
		}
	}
	return w.measure(ctx, func(began time.Time) {
		for i := 0; w.Kind == Memory && i < w.records || w.Kind != Memory && time.Since(began) < d; {
			select {
			case w.room <- struct{}{}:
			case <-ctx.Done():
				return
			}
			now := time.Now()
			for end := i + chunk; i < end; i++ {
				r := w.pool.Get().(*kgo.Record)
				*r = kgo.Record{Value: w.value(i), Partition: int32(i % w.Partitions), Timestamp: now}
				w.clients[0].Produce(context.Background(), r, done)
			}
		}
	})
}

// singles is the load of Single.
type singles struct {
	producers
	sent []int // by each client
}

func openSingles(ctx context.Context, t target) (Load, error) {
	s := &singles{producers: producers{target: t}, sent: make([]int, t.singles)}
	return s, s.connect(ctx, t.singles, kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// Run has each client write to the partitions in turn, starting at evenly spaced partitions.
func (s *singles) Run(ctx context.Context, d time.Duration) (Result, error) {
	return s.measure(ctx, func(began time.Time) {
		var running sync.WaitGroup
		for i, c := range s.clients {
			running.Go(func() {
				acked := make(chan struct{}, 1)
				done := func(r *kgo.Record, err error) {
					s.count(r, err)
					acked <- struct{}{}
				}
				for ; time.Since(began) < d; s.sent[i]++ {
					n := i*s.Partitions/len(s.clients) + s.sent[i]
					c.Produce(context.Background(), &kgo.Record{Value: s.value(n), Partition: int32(n % s.Partitions)}, done)
					select {
					case <-acked:
					case <-ctx.Done():
						return
					}
				}
			})
		}
		running.Wait()
	})
}
