package client

import (
	"context"

	"troupe/gateway/protocol"
)

// GroupLag returns the consumer lag of the requested groups, by topic. It does not wait for
// brokers that are down: the response counts the partitions whose lag is unknown, and its Err field
// is set if groups may be missing.
//
// It fails with UNKNOWN_API if the broker is too old to report lag.
func (c *Client) GroupLag(ctx context.Context, req protocol.GroupLagRequest) (*protocol.GroupLagResponse, error) {
	resp := new(protocol.GroupLagResponse)
	if err := c.cluster.query(ctx, "look up consumer lag", &req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}
