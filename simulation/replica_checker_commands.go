package simulation

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recordReplicationFactor records a requested replication factor.
func (l *ReplicaChecker) recordReplicationFactor(p id.Partition, replicas int) {
	g, now := l.group(p), l.world.scheduler.Now()
	if g.minReplicas == 0 || replicas <= g.minReplicas || now > g.since+commandTime {
		g.minReplicas, g.since = replicas, now
	}
}

// commandTime is longer than a catalog command can stay in flight before it is decided.
const commandTime = 15 * time.Second

// recordCommands records the replicas that the catalog commands in a batch remove.
func (l *ReplicaChecker) recordCommands(b []byte) {
	records, _ := batch.Decode(nil, b, 1<<20)
	for _, record := range records {
		if c, err := catalog.Decode(record.Value); err == nil {
			if assign, ok := c.(catalog.Assign); ok {
				l.recordReplicationFactor(assign.Partition, len(assign.Nodes))
				for _, r := range assign.Replace {
					l.world.damageMap.writeOff(assign.Partition, r)
				}
			}
		}
	}
}
