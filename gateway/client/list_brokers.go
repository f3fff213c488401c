package client

import (
	"context"

	"troupe/gateway/protocol"
)

// ListBrokers returns the advertised addresses of the brokers that are alive. Unlike
// [Client.DescribeCluster], it needs no permission.
func (c *Client) ListBrokers(ctx context.Context) ([]string, error) {
	var resp protocol.MetadataResponse
	if err := c.cluster.query(ctx, "list brokers", &protocol.MetadataRequest{}, &resp); err != nil {
		return nil, err
	}
	var addresses []string
	for _, n := range resp.Nodes {
		if n.Alive && n.Gateway != "" {
			addresses = append(addresses, n.Gateway)
		}
	}
	return addresses, nil
}
