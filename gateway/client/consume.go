package client

import (
	"context"
	"fmt"
	"iter"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Consume begins to read partitions of a topic at a position; Poll returns the records. Without partitions it reads all of them. It then also reads
// partitions that are added later, from their beginnings, once this client hears of them, which takes about a minute. Partitions that are being read
// already continue at the new position, and records that Poll has not returned are dropped.
func (c *Client) Consume(ctx context.Context, topic string, from Position, partitions ...int32) error {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return err
	}
	numbers := t.numbers(partitions)
	offsets := make([]id.Offset, len(numbers))
	for i, number := range numbers {
		if number < 0 || int(number) >= len(t.producers) {
			return explain("consume "+topic, protocol.NewError(protocol.CodeUnknownTopic,
				"partition %d of topic %s does not exist (the partition count is %d)", number, topic, len(t.producers)))
		}
		offsets[i] = from.offset
	}
	if from.kind != atOffset {
		listed, err := c.listOffsets(ctx, t, from, numbers)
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

// Forget stops reading partitions of a topic, or all of them if none is named. Records that Poll has not returned are dropped.
func (c *Client) Forget(topic string, partitions ...int32) { c.reader.forget(topic, partitions) }

// Poll returns what was fetched since the last call. If there is nothing, it waits until there is, or until the context ends. The caller may keep the
// records. Several goroutines may call it: the records of a partition then go to one call at a time, in the order of the calls.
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

// Records ranges over everything that Poll returns. The loop ends when it is left, or when the context or the client ends; that reason is the last
// error. Errors of single partitions come between the records, with a nil record, and the loop may continue after them.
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
