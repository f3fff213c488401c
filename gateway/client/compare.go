package client

import (
	"context"
	"fmt"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// CompareLog is like [Client.CompareReplicas], but its verdicts cover only the log. If the last
// response has a CompactedEnd above 0, finish the comparison with [Client.CompareCompacted].
func (c *Client) CompareLog(ctx context.Context, topic string, partition int32, from, end id.Index) (*CompareReplicasResponse, error) {
	return c.compare(ctx, &protocol.CompareReplicasRequest{
		Topic: topic, Partition: partition, Scope: protocol.CompareScopeLog, From: from, End: end,
	})
}

// CompareCompacted compares a range of a partition's compacted records across its replicas, starting
// at offset from. Each replica reads a few MiB per call. Each call postpones the partition's next
// compaction pass by a few seconds.
//
// Continue at the response's NextOffset until it reaches CompactedEnd. If Pending is set, a replica
// has not finished the latest compaction pass: repeat the call later with the same offset.
func (c *Client) CompareCompacted(ctx context.Context, topic string, partition int32, from id.Offset) (*CompareReplicasResponse, error) {
	return c.compare(ctx, &protocol.CompareReplicasRequest{
		Topic: topic, Partition: partition, Scope: protocol.CompareScopeCompacted, FromOffset: from,
	})
}

func (c *Client) compare(ctx context.Context, req *protocol.CompareReplicasRequest) (*CompareReplicasResponse, error) {
	resp := new(CompareReplicasResponse)
	action := fmt.Sprintf("compare replicas of %s/%d", req.Topic, req.Partition)
	if err := c.cluster.query(ctx, action, req, resp); err != nil {
		return nil, err
	}
	if resp.RetryAt != "" {
		if whole := new(CompareReplicasResponse); c.cluster.request(ctx, forCalls, resp.RetryAt, req, whole) == nil {
			return whole, nil
		}
	}
	return resp, nil
}
