package client

import (
	"context"
	"fmt"
	"iter"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Consume starts consuming the given partitions of a topic at position from, without a consumer
// group. Call [Client.Poll] or [Client.Records] to receive the records.
//
// If no partitions are given, it consumes all of them. Partitions added later are then discovered
// within about a minute and consumed from the start.
//
// Calling Consume for a partition that is already being consumed seeks to the new position and
// discards its prefetched records.
func (c *Client) Consume(ctx context.Context, topic string, from Position, partitions ...int32) error {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return err
	}
	numbers := t.numbers(partitions)
	offsets := make([]id.Offset, len(numbers))
	for i, number := range numbers {
		if number < 0 || int(number) >= len(t.producers) {
			return wrapError("consume "+topic, protocol.NewError(protocol.CodeUnknownTopic,
				"partition %d of topic %s does not exist (the partition count is %d)", number, topic, len(t.producers)))
		}
		offsets[i] = from.offset
	}
	if from.kind != atOffset {
		listed, err := c.startOffsets(ctx, t, from, numbers)
		if err != nil {
			return err
		}
		for i := range listed {
			offsets[i] = listed[i].Offset
		}
	}
	if !c.reader.read(t, numbers, offsets, len(partitions) == 0) {
		return fmt.Errorf("consume %s: %w", topic, ErrClosed)
	}
	return nil
}

// Forget stops consuming the given partitions of a topic, or all of its partitions if none are
// given. Prefetched records are discarded.
func (c *Client) Forget(topic string, partitions ...int32) { c.reader.forget(topic, partitions) }

// Poll returns the records fetched since the previous call, blocking until some are available or
// ctx is done. The caller may retain the records.
//
// Poll may be called concurrently. Each record is returned to only one call, and successive calls
// receive a partition's records in offset order.
func (c *Client) Poll(ctx context.Context) Fetches {
	for {
		partitions, more := c.reader.collect()
		if len(partitions) > 0 {
			return Fetches{Partitions: partitions}
		}
		select {
		case <-more:
		case <-ctx.Done():
			return Fetches{err: fmt.Errorf("poll: %w", ctx.Err())}
		case <-c.closing.Done():
			return Fetches{err: fmt.Errorf("poll: %w", ErrClosed)}
		}
	}
}

// Records returns an iterator over the records from [Client.Poll]. A partition error is yielded
// with a nil record, and iteration can continue after it. When ctx is done or the client is closed,
// the iterator yields that error and stops.
func (c *Client) Records(ctx context.Context) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		for {
			fetches := c.Poll(ctx)
			for i := range fetches.Partitions {
				p := &fetches.Partitions[i]
				for k := range p.Records {
					if !yield(&p.Records[k], nil) {
						return
					}
				}
				if p.Err != nil && !yield(nil, p.Err) {
					return
				}
			}
			if fetches.err != nil {
				yield(nil, fetches.err)
				return
			}
		}
	}
}
