package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// EverythingSoFar is an offset for [Client.DeleteRecords] that deletes all records below the high
// watermark.
const EverythingSoFar = protocol.EverythingSoFar

// DeleteRecords deletes the records below the given offset in each partition of before. It returns
// the resulting offset range of each partition, in partition order. It is idempotent and retries if
// a response is lost. If it returns an error, records may already have been deleted from some
// partitions.
//
// Error codes: OFFSET_OUT_OF_RANGE for an offset above the high watermark, and INVALID_TOPIC_NAME
// for an internal topic.
func (c *Client) DeleteRecords(ctx context.Context, topic string, before map[int32]id.Offset) ([]protocol.DeletedRecords, error) {
	return c.deleteRecords(ctx, topic, before, false)
}

func (c *Client) deleteRecords(ctx context.Context, topic string, before map[int32]id.Offset,
	fromSource bool) ([]protocol.DeletedRecords, error) {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return nil, err
	}
	action := "delete records of topic " + topic
	numbers := slices.Sorted(maps.Keys(before))
	deleted := make([]protocol.DeletedRecords, len(numbers))
	missing := make([]int, len(numbers)) // indexes into numbers
	for i := range missing {
		missing[i] = i
	}
	deadline := time.Now().Add(c.settings.requestTimeout)
	for attempt := 0; len(missing) > 0; attempt++ {
		indexes := missing[:min(len(missing), protocol.MaxPartitions)]
		results, err := c.deleteOnce(ctx, action, t, before, numbers, indexes, fromSource)
		if err != nil {
			return nil, err
		}
		var retryErr error
		var retry []int
		for k, p := range results {
			switch {
			case p.Err == nil:
				deleted[indexes[k]] = p
			case p.Err.Retriable || errors.Is(p.Err, protocol.CodeOutcomeUnknown):
				retryErr, retry = p.Err, append(retry, indexes[k])
			case errors.Is(p.Err, protocol.CodeOffsetOutOfRange) && p.Term != 0 && t.stale(p.Partition, p.Term):
				retryErr, retry = errStaleLeader, append(retry, indexes[k])
			default:
				return nil, wrapError(fmt.Sprintf("%s/%d", action, p.Partition), p.Err)
			}
		}
		missing = append(retry, missing[len(indexes):]...)
		if retryErr == nil {
			continue
		}
		c.cluster.rotate()
		pause := backoff(attempt, retryErr)
		if time.Now().Add(pause).After(deadline) || wait(ctx, c.closing, pause) != nil {
			return nil, wrapError(action, retryErr)
		}
	}
	return deleted, nil
}

// deleteOnce sends one request for the partitions at the given indexes of numbers.
func (c *Client) deleteOnce(ctx context.Context, action string, t *topic, before map[int32]id.Offset, numbers []int32,
	indexes []int, fromSource bool) ([]protocol.DeletedRecords, error) {
	request, resp := &protocol.DeleteRecordsRequest{FromSource: fromSource}, new(protocol.DeleteRecordsResponse)
	for _, i := range indexes {
		request.Partitions = append(request.Partitions, protocol.DeletePartition{
			Topic: t.name, TopicID: t.id, Partition: numbers[i], Before: before[numbers[i]],
		})
	}
	if err := c.cluster.callWithRetry(ctx, action, request, resp, retryIdempotent); err != nil {
		return nil, err
	}
	if len(resp.Partitions) != len(indexes) {
		return nil, wrapError(action, protocol.NewError(protocol.CodeInternal,
			"requested %d partitions but the response has %d", len(indexes), len(resp.Partitions)))
	}
	return resp.Partitions, nil
}
