package simulation

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// recordVoters records a ready leader's number of voters, and whether its configuration is joint.
func (l *ReplicaChecker) recordVoters(p id.Partition, s replica.RaftStatus) {
	g := l.group(p)
	if s.Voters != g.voters || s.Joint != g.joint {
		g.prevVoters, g.voters, g.joint, g.changed, g.sealed = g.voters, s.Voters, s.Joint, l.world.scheduler.Now(), false
	}
	g.sealed = g.sealed || s.Sealed
}

// stableVoters returns the number of a partition's voters, or 0 if they have changed recently. A
// change ends when it is sealed. Before that, the leader may be the only replica that knows that
// the old voters are no longer needed, and it may be the last of them.
func (l *ReplicaChecker) stableVoters(p id.Partition) int {
	if g := l.group(p); g.sealed && !g.joint && l.world.scheduler.Now() > g.changed+settleTime/2 {
		return g.voters
	}
	return 0
}

// quorum returns how many replicas must hold a batch that is acknowledged now. It allows for the
// previous voters, because a response may be in flight while they change. During a change, an
// earlier batch may also be only on the old voters, and still be acknowledged to a producer that
// retries it.
func (l *ReplicaChecker) quorum(p id.Partition) int {
	g := l.group(p)
	if g.joint || l.world.scheduler.Now() < g.changed+responseTime {
		return min(g.voters, g.prevVoters)/2 + 1
	}
	return g.voters/2 + 1
}

// responseTime is longer than the time from a batch's commit to its response.
const responseTime = 2 * time.Second

// recordReplicationFactor records a requested replication factor.
func (l *ReplicaChecker) recordReplicationFactor(p id.Partition, replicas int) {
	g, now := l.group(p), l.world.scheduler.Now()
	if g.minReplicas == 0 || replicas <= g.minReplicas || now > g.since+commandTime {
		g.minReplicas, g.since = replicas, now
	}
}

// commandTime is longer than a catalog command can stay in flight before it is decided.
const commandTime = 15 * time.Second

// recordCommands records the replicas that the catalog commands in a batch remove, and reports a raise.
func (l *ReplicaChecker) recordCommands(b []byte) {
	records, _ := batch.Decode(nil, b, 1<<20)
	for _, record := range records {
		command, _ := catalog.Decode(record.Value)
		switch c := command.(type) {
		case catalog.Assign:
			l.recordReplicationFactor(c.Partition, len(c.Nodes))
			for _, r := range c.Replace {
				l.world.damageMap.writeOff(c.Partition, r)
			}
		case catalog.Raise:
			l.world.cluster.raiseProposed(c.Level)
		}
	}
}
