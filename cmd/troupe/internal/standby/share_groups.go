package standby

import (
	"context"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// CopyShareGroup gives a queue the positions that a share group has in Kafka, and creates the queue if
// needed. wanted has all partitions of mirrors that are not cut over, in order. p.Source is not used.
func (p *Pass) CopyShareGroup(ctx context.Context, name string, wanted []protocol.QueuePartition) error {
	c := queueCopier{Pass: p, mirrored: map[string]bool{}}
	for _, w := range wanted {
		c.mirrored[w.Topic] = true
	}
	if err := c.copyPositions(ctx, name, wanted); err != nil || p.DryRun {
		return err
	}
	// A restored queue lacks the isolation level that a new one gets.
	all, err := listQueues(ctx, p.Target)
	if err == nil && all[name].Settings[catalog.QueueIsolationLevel] == "" &&
		len(c.mirrorsAmong(all[name].Topics)) == len(all[name].Topics) {
		_, err = p.Target.AlterQueue(ctx, client.AlterQueueRequest{
			Queue: name, Settings: map[string]string{catalog.QueueIsolationLevel: "read_committed"},
		})
	}
	return err
}
