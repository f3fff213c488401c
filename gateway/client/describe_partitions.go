package client

import (
	"context"

	"troupe/gateway/protocol"
)

// DescribePartitions is like [Client.DescribeTopic], but describes only the given partitions, or all
// of them if none are given. It omits partitions that do not exist.
func (c *Client) DescribePartitions(ctx context.Context, topic string,
	partitions ...int32) (*protocol.DescribeTopicResponse, error) {
	return c.describe(ctx, protocol.DescribeTopicRequest{Topic: topic}, partitions)
}
