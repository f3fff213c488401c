package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
)

// Compact starts compacting the given partitions of a topic, or all of them if none are given,
// whatever their dirty ratio. Records younger than min.compaction.lag.ms are not compacted. Compact
// is idempotent and retries while a partition has no leader.
//
// It returns each partition's compaction point without waiting for the work; to wait, use
// [Client.CompactAndWait].
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_NOT_COMPACTED, and UPGRADE_NEEDED if the cluster's
// feature level is below 6.
func (c *Client) Compact(ctx context.Context, topic string, partitions ...int32) (map[int32]Offset, error) {
	return c.compact(ctx, &protocol.CompactRequest{Topic: topic, Partitions: partitions})
}

func (c *Client) compact(ctx context.Context, req *protocol.CompactRequest) (map[int32]Offset, error) {
	action := "compact topic " + req.Topic
	points := map[int32]Offset{}
	deadline := time.Now().Add(c.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		resp := new(protocol.CompactResponse)
		if err := c.cluster.callWithRetry(ctx, action, req, resp, retryIdempotent); err != nil {
			return nil, err
		}
		req.TopicID, req.Partitions = resp.TopicID, nil
		var last error
		for _, p := range resp.Partitions {
			switch {
			case p.Err == nil:
				points[p.Partition] = p.Point
			// A leader can lag behind the broker that found the topic to be compacted.
			case p.Err.Retriable, errors.Is(p.Err, CodeOutcomeUnknown), errors.Is(p.Err, CodeNotCompacted):
				last, req.Partitions = p.Err, append(req.Partitions, p.Partition)
			default:
				return nil, wrapError(fmt.Sprintf("%s/%d", action, p.Partition), p.Err)
			}
		}
		if last == nil {
			return points, nil
		}
		c.cluster.rotate()
		pause := backoff(attempt, last)
		if time.Now().Add(pause).After(deadline) || wait(ctx, c.closing, pause) != nil {
			return nil, wrapError(action, last)
		}
	}
}
