package bench

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"troupe/gateway/client"
)

// EndToEnd produces at the load's rate and consumes the records with a separate client in the same
// process, so that one clock measures both. Every value carries the time at which it was due.
func EndToEnd(ctx context.Context, l Load) (*Result, error) {
	if err := l.Check(); err != nil {
		return nil, err
	}
	s, err := setUp(ctx, &l)
	if err != nil {
		return nil, err
	}
	o, arrived, err := s.endToEnd(ctx)
	if tearDownErr := s.tearDown(ctx); err == nil {
		err = tearDownErr
	}
	if err != nil {
		return nil, err
	}
	r := resultOf(endToEnd, s, o)
	latency := Summarize(arrived)
	r.EndToEnd = &latency
	return r, nil
}

func (s *fixture) endToEnd(ctx context.Context) (outcome, *hdrhistogram.Histogram, error) {
	a, err := s.startReader(ctx)
	if err != nil {
		return outcome{}, nil, err
	}
	defer a.stop()
	o, err := s.produce(ctx, s.generators(a.epoch), a.begin)
	if err == nil {
		err = a.await(ctx, o.latency.TotalCount())
	}
	a.stop()
	return o, a.latency, err
}

// arrivalTimeout bounds the wait for acknowledged records to be consumed.
const arrivalTimeout = 30 * time.Second

// tailReader is a consumer that starts before the first record is produced.
type tailReader struct {
	client  *client.Client
	topic   string
	epoch   time.Time     // the origin of the values' timestamps
	from    atomic.Int64  // earlier timestamps belong to the warm-up
	seen    atomic.Int64  // records of the measured run that arrived
	arrival chan struct{} // capacity 1: seen has grown
	ended   chan struct{}
	err     error                   // valid once ended is closed
	latency *hdrhistogram.Histogram // valid once ended is closed
	cancel  context.CancelFunc
}

// startReader starts consuming at the end of the topic.
func (s *fixture) startReader(ctx context.Context) (*tailReader, error) {
	c, err := s.load.connect()
	if err != nil {
		return nil, err
	}
	if err := c.Consume(ctx, s.topic, client.FromEnd()); err != nil {
		c.Close()
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	a := &tailReader{client: c, topic: s.topic, epoch: time.Now(), arrival: make(chan struct{}, 1), ended: make(chan struct{}),
		latency: newHistogram(), cancel: cancel}
	a.from.Store(math.MaxInt64)
	go func() {
		defer close(a.ended)
		a.err = a.read(ctx)
	}()
	return a, nil
}

// begin marks the start of the measured run.
func (a *tailReader) begin() { a.from.Store(int64(time.Since(a.epoch))) }

func (a *tailReader) read(ctx context.Context) error {
	for {
		fetches := a.client.Poll(ctx)
		now := time.Since(a.epoch)
		if err := fetches.Err(); ctx.Err() == nil && err != nil {
			return fmt.Errorf("cannot consume %s: %w", a.topic, err)
		} else if ctx.Err() != nil {
			return nil
		}
		from, seen := a.from.Load(), int64(0)
		for i := range fetches.Partitions {
			for k := range fetches.Partitions[i].Records {
				stamp := int64(binary.LittleEndian.Uint64(fetches.Partitions[i].Records[k].Value))
				if stamp >= from {
					record(a.latency, now-time.Duration(stamp))
					seen++
				}
			}
		}
		a.seen.Add(seen)
		select {
		case a.arrival <- struct{}{}:
		default:
		}
	}
}

// await waits until the given number of the measured run's records have arrived.
func (a *tailReader) await(ctx context.Context, records int64) error {
	ctx, cancel := context.WithTimeout(ctx, arrivalTimeout)
	defer cancel()
	for a.seen.Load() < records {
		select {
		case <-a.arrival:
		case <-a.ended:
			return cmp.Or(a.err, ctx.Err())
		case <-ctx.Done():
			return fmt.Errorf("%d records in topic %s were acknowledged, but only %d were consumed: %w",
				records, a.topic, a.seen.Load(), ctx.Err())
		}
	}
	return nil
}

// stop stops the reader. It is idempotent.
func (a *tailReader) stop() {
	a.cancel()
	<-a.ended
	a.client.Close()
}
