package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// latencyInterval is the time between two records of Latency: 2,000 records/s.
const latencyInterval = 500 * time.Microsecond

// follower is the load of Latency. It is an open loop: latency counts from the time at which a
// record was due, so a stall counts against every record that it delays.
type follower struct {
	producers
	reader *kgo.Client
}

func openFollower(ctx context.Context, t target) (_ Load, err error) {
	f := &follower{producers: producers{target: t}}
	if err := f.connect(ctx, 1, kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner())); err != nil {
		return nil, err
	}
	if f.reader, err = f.consumer(f.start); err != nil {
		f.producers.Close()
		return nil, err
	}
	return f, nil
}

// Run sends records to the partitions in turn. Each value starts with the record's number.
func (f *follower) Run(ctx context.Context, d time.Duration) (Result, error) {
	records := make([]kgo.Record, max(d/latencyInterval, 1))
	for i := range records {
		records[i] = kgo.Record{Value: slices.Clone(f.value(i)), Partition: int32(i % f.Partitions)}
		binary.BigEndian.PutUint32(records[i].Value, uint32(i))
	}
	latencies := make([]time.Duration, len(records))
	received := make(chan error, 1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result, err := f.measure(ctx, func(began time.Time) {
		go func() { received <- f.receive(ctx, began, latencies) }()
		for i := 0; i < len(records) && ctx.Err() == nil; i++ {
			sleepUntil(began.Add(time.Duration(i) * latencyInterval))
			f.clients[0].Produce(ctx, &records[i], f.count)
		}
	})
	if err != nil {
		cancel()
	}
	if err := errors.Join(err, <-received); err != nil {
		return Result{}, err
	}
	slices.Sort(latencies)
	result.P50, result.P99 = latencies[len(latencies)/2], latencies[len(latencies)*99/100]
	return result, nil
}

// receive fills in the latency of every record, and checks that each arrives exactly once.
func (f *follower) receive(ctx context.Context, began time.Time, latencies []time.Duration) error {
	for n := 0; n < len(latencies); {
		fetches := f.reader.PollFetches(ctx)
		now := time.Since(began)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("fetch after %d of %d records: %w", n, len(latencies), err)
		}
		for r := range fetches.RecordsAll() {
			i := len(latencies)
			if len(r.Value) == f.valueBytes {
				i = int(binary.BigEndian.Uint32(r.Value))
			}
			if i >= len(latencies) || latencies[i] != 0 {
				return fmt.Errorf("offset %d of partition %d is a duplicate or was never sent", r.Offset, r.Partition)
			}
			latencies[i] = now - time.Duration(i)*latencyInterval
			n++
		}
	}
	return nil
}

func (f *follower) Close() {
	f.reader.Close()
	f.producers.Close()
}
