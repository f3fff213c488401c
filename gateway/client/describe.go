package client

import (
	"context"
	"slices"

	"troupe/gateway/protocol"
)

// DescribeCompaction is like [Client.DescribeTopic], but also asks each replica for its state of
// compaction. It describes the given partitions, or all of them if none are given. A member's
// Compaction is nil if the replica did not respond.
func (c *Client) DescribeCompaction(ctx context.Context, topic string,
	partitions ...int32) (*protocol.DescribeTopicResponse, error) {
	return c.describe(ctx, protocol.DescribeTopicRequest{Topic: topic, Replicas: true}, partitions)
}

// describePage is the max number of partitions per DescribeTopic request. The state of compaction
// of 10,000 partitions does not fit in one frame.
const describePage = 2048

// describe describes the given partitions, or all if there are none. It omits partitions that do
// not exist.
func (c *Client) describe(ctx context.Context, req protocol.DescribeTopicRequest,
	partitions []int32) (*protocol.DescribeTopicResponse, error) {
	partitions = slices.Sorted(slices.Values(partitions))
	end := int32(1<<31 - 1)
	if len(partitions) > 0 {
		req.First, end = max(0, partitions[0]), min(partitions[len(partitions)-1], end-1)+1
	}
	var all []protocol.DescribedPartition
	for {
		req.Limit = max(1, min(describePage, end-req.First))
		resp := new(protocol.DescribeTopicResponse)
		if err := c.cluster.query(ctx, "describe topic "+req.Topic, &req, resp); err != nil {
			return nil, err
		}
		for _, p := range resp.Partitions {
			// An older broker returns all partitions, and no count.
			_, listed := slices.BinarySearch(partitions, p.Partition)
			if p.Partition >= req.First && (listed || len(partitions) == 0) {
				all = append(all, p)
			}
		}
		req.TopicID, req.First = resp.TopicID, req.First+req.Limit
		if req.First >= min(end, resp.PartitionCount) {
			resp.Partitions = all
			return resp, nil
		}
	}
}
