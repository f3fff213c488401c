package client

import (
	"context"
	"fmt"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// identity is a producer ID and epoch, with which a broker detects duplicate batches.
//
// Invariant: a partition never gets different records with the same identity and sequence number.
// It would acknowledge the later ones as duplicates, without storing them.
type identity struct {
	producer id.Producer
	epoch    int16
	cluster  id.Cluster // that issued the ID; 0 if anonymous, or if a transaction's coordinator checks it
}

var anonymous = identity{producer: batch.NoProducer, epoch: batch.NoEpoch}

// checkCluster returns an error if a connection leads to another cluster, where the same ID may
// belong to another producer.
func (i identity) checkCluster(conn *connection) error {
	if i.cluster == 0 || i.cluster == conn.hello.Cluster {
		return nil
	}
	return protocol.NewError(protocol.CodeUnknownProducer,
		"producer ID %d is from cluster %v, but the broker at %s belongs to cluster %v",
		i.producer, i.cluster, conn.address, conn.hello.Cluster)
}

func (c *Client) newIdentity(ctx context.Context) (identity, error) {
	conn, err := c.cluster.connect(ctx, forCalls, "")
	if err != nil {
		return identity{}, err
	}
	var resp protocol.InitProducerResponse
	if err := c.cluster.requestOn(ctx, conn, &protocol.InitProducerRequest{}, &resp); err != nil {
		return identity{}, err
	}
	return identity{producer: resp.Producer, epoch: resp.Epoch, cluster: conn.hello.Cluster}, nil
}

// identitySource holds an identity that partition producers share until one needs its own. Each
// starts at sequence 0, so no two of them may be for the same partition.
type identitySource struct {
	token  chan struct{} // capacity 1: held while common is used
	common identity      // zero until one is requested
}

func newIdentitySource() *identitySource { return &identitySource{token: make(chan struct{}, 1)} }

// get returns the shared identity, which the first call requests.
func (s *identitySource) get(ctx context.Context, c *Client) (identity, error) {
	select {
	case s.token <- struct{}{}:
		defer func() { <-s.token }()
	case <-ctx.Done():
		return identity{}, fmt.Errorf("get a producer ID: %w: %w", ctx.Err(), errNotSent)
	}
	if s.common.producer == 0 {
		fresh, err := c.newIdentity(ctx)
		if err != nil {
			return identity{}, err
		}
		s.common = fresh
	}
	return s.common, nil
}
