package client

import (
	"context"

	"troupe/gateway/protocol"
)

// ExportQueue is [Client.DescribeQueue] with the unfinished offsets of each partition, for a backup.
func (c *Client) ExportQueue(ctx context.Context, queue string) (*DescribeQueueResponse, error) {
	return c.exportQueue(ctx, &protocol.DescribeQueueRequest{Queue: queue, Detail: true})
}

// ExportQueueWithZones is [Client.ExportQueue] for a caller that also restores the zones of scheduled
// records. With ExportQueue, a partition that has such records has an error.
func (c *Client) ExportQueueWithZones(ctx context.Context, queue string) (*DescribeQueueResponse, error) {
	return c.exportQueue(ctx, &protocol.DescribeQueueRequest{Queue: queue, Detail: true, Zones: true})
}

// ExportWholeQueue is [Client.ExportQueueWithZones] for a caller that also restores the dead records that the
// queue keeps. With the other exports, a partition that has such records has an error.
func (c *Client) ExportWholeQueue(ctx context.Context, queue string) (*DescribeQueueResponse, error) {
	return c.exportQueue(ctx, &protocol.DescribeQueueRequest{Queue: queue, Detail: true, Zones: true, Kept: true})
}

func (c *Client) exportQueue(ctx context.Context, req *protocol.DescribeQueueRequest) (*DescribeQueueResponse, error) {
	resp := new(protocol.DescribeQueueResponse)
	if err := c.cluster.query(ctx, "export queue "+req.Queue, req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// RestoreQueue creates a queue if it does not exist, and adds topics to it. Unlike
// [Client.CreateQueue] it gives the queue no position, so follow it with [Client.ResetQueue].
func (c *Client) RestoreQueue(ctx context.Context, queue string, topics []string) error {
	req := &protocol.CreateQueueRequest{Queue: queue, Topics: topics, Bare: true}
	return c.cluster.callWithRetry(ctx, "restore queue "+queue, req, new(protocol.CreateQueueResponse), unlessDiskFull(retryIdempotent))
}

// RestoreAwaitedTopics creates a queue if it does not exist, and makes it await topics that it has lost to a deletion.
func (c *Client) RestoreAwaitedTopics(ctx context.Context, queue string, topics []string) error {
	req := &protocol.CreateQueueRequest{Queue: queue, Awaited: topics, Bare: true}
	return c.cluster.callWithRetry(ctx, "restore queue "+queue, req, new(protocol.CreateQueueResponse), unlessDiskFull(retryIdempotent))
}
