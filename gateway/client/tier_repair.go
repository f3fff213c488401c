package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/gateway/protocol"
)

// tierRepairPoll is how often RepairTier asks for the result.
const tierRepairPoll = 100 * time.Millisecond

// TakeOverBucket makes the cluster the owner of its bucket for tiered storage, or of the one at url. It
// needs the operator's login, and fails if another copy of the cluster is running there. Each tiered
// partition then needs a [Client.RepairTier] to adopt that copy's uploads.
//
// Error codes: INVALID_SETTING if the bucket is refused, NOT_AUTHORIZED, and UPGRADE_NEEDED if the
// cluster's feature level is below 16.
func (c *Client) TakeOverBucket(ctx context.Context, url string, acceptLoss bool) (*protocol.TakeOverBucketResponse, error) {
	req, resp := &protocol.TakeOverBucketRequest{URL: url, AcceptLoss: acceptLoss}, new(protocol.TakeOverBucketResponse)
	if err := c.cluster.callWithRetry(ctx, "take over the bucket", req, resp, retryIdempotent); err != nil {
		return nil, err
	}
	return resp, nil
}

// RepairTier has a partition's leader compare its objects in the bucket with the committed state, and
// waits for the result. What the action cannot repair is in the response's Problem.
//
// Error codes: INVALID_REQUEST if the partition was never tiered, NOT_AUTHORIZED and UPGRADE_NEEDED.
func (c *Client) RepairTier(ctx context.Context, topic string, partition int32, action protocol.TierAction) (
	*protocol.RepairTierResponse, error) {
	what := fmt.Sprintf("repair the objects of %s/%d", topic, partition)
	req := &protocol.RepairTierRequest{Topic: topic, Partition: partition, ID: rand.Int64(), Action: action}
	for {
		resp := new(protocol.RepairTierResponse)
		if err := c.cluster.callWithRetry(ctx, what, req, resp, retryIdempotent); err != nil {
			return nil, err
		}
		if resp.Done {
			return resp, nil
		}
		if err := wait(ctx, c.closing, tierRepairPoll); err != nil {
			return nil, wrapError(what, err)
		}
	}
}

// AbandonPurges stops the removal of deleted topics' objects from the bucket, and returns the URLs of the
// prefixes that may still have some.
func (c *Client) AbandonPurges(ctx context.Context) ([]string, error) {
	req, resp := new(protocol.AbandonPurgesRequest), new(protocol.AbandonPurgesResponse)
	err := c.cluster.callWithRetry(ctx, "abandon the objects of deleted topics", req, resp, retryIfNotDone)
	return resp.Prefixes, err
}
