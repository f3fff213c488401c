package memory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/client"
)

func (b *broker) dialNative(options ...client.Option) (*client.Client, error) {
	return client.New(append(options, client.WithBroker(b.Native), client.WithMaxRecordBytes(maxBatchBytes))...)
}

// nativeOutcome classifies an error. The client has already retried, so a retriable one is a timeout.
func nativeOutcome(err error) error {
	if err != nil && (client.Retriable(err) || errors.Is(err, client.ErrOutcomeUnknown) || errors.Is(err, client.ErrLockLost)) {
		return retriable(err)
	}
	return err
}

// nativeWriter writes count records at a time.
func nativeWriter(d dataset, count int, value func() []byte, codec client.Codec) connector {
	return func(ctx context.Context, b *broker, n int) (step, error) {
		c, err := b.dialNative(client.WithCompression(codec))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, c.Close)
		return func(ctx context.Context) error {
			return nativeOutcome(c.ProduceSync(ctx, d.newRecords(n, count, value(), time.Now())...))
		}, nil
	}
}

// nativeReader reads the large record of its partition, each time with a new client.
func nativeReader(d dataset) connector {
	return func(_ context.Context, b *broker, n int) (step, error) {
		return func(ctx context.Context) error {
			c, err := b.dialNative()
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.Consume(ctx, d.topic, client.FromStart(), d.partition(n)); err != nil {
				return nativeOutcome(err)
			}
			for r, err := range c.Records(ctx) {
				if err == nil && len(r.Value) != largeBytes {
					return fmt.Errorf("the record has %d bytes, not %d", len(r.Value), largeBytes)
				}
				return nativeOutcome(err)
			}
			return errEmpty
		}, nil
	}
}

// nativeWorker acquires and accepts jobs.
func nativeWorker(d dataset) connector {
	return func(ctx context.Context, b *broker, n int) (step, error) {
		c, err := b.dialNative()
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, c.Close)
		var q *client.Queue
		return func(ctx context.Context) (err error) {
			if q == nil {
				if q, err = c.Queue(ctx, d.queue(n), nil); err != nil {
					return nativeOutcome(err)
				}
			}
			deliveries, err := q.Acquire(ctx, jobsPerRequest, time.Second)
			if len(deliveries) == 0 {
				return cmp.Or(nativeOutcome(err), errEmpty)
			}
			var acks []client.Ack
			for _, delivery := range deliveries {
				acks = append(acks, client.Ack{Delivery: delivery, Type: client.AckAccept})
			}
			return nativeOutcome(cmp.Or(q.Acknowledge(ctx, acks...)...))
		}, nil
	}
}
