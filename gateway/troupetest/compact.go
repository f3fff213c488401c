package troupetest

import (
	"context"

	"troupe/gateway/client"
)

// Compact compacts every partition of a topic up to its end, and returns when each leader and all
// replicas that respond have finished. In a cluster, call it on any running broker. Tombstones stay
// for the topic's delete.retention.ms.
func (b *Broker) Compact(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, startStopTimeout)
	defer cancel()
	c, err := client.New(b.clientOptions()...)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.CompactAndWait(ctx, topic, nil)
}
