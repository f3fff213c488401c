package native

import (
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
)

// compactionVersion is the first version of DescribeTopic with the state of compaction.
const compactionVersion = 7

// compactionBytes bounds the size of a protocol.CompactionState, in memory and in a frame.
const compactionBytes = 512

// compactionState returns a replica's state of compaction. It returns nil if the replica is not
// running, or if the topic is not compacted and never was.
func compactionState(st partitions.Status, compacted bool) *protocol.CompactionState {
	c := st.Compaction
	if st.Role == partitions.RoleStopped || st.Role == partitions.RoleOpening || !compacted && c.Through+c.End == 0 {
		return nil
	}
	state := &protocol.CompactionState{
		Point: c.Through, Purged: c.Purged, Settled: c.Settled, End: c.End,
		Records: c.Records, Bytes: c.Bytes, Segments: int64(c.Segments), LogBytes: c.LogBytes,
		Running: c.Running, Percent: int32(c.Percent), LastPass: protocol.NoTimestamp, Waiting: c.Waiting,
	}
	if c.LastPass > 0 {
		state.LastPass, state.LastMillis = c.LastPass, max(0, c.LastMillis)
	}
	return state
}

// describeReplicas adds each member's state of compaction to a partition, and then calls done.
func (s *Session) describeReplicas(at id.Partition, p *protocol.DescribedPartition, compacted bool,
	view func() partitions.ClusterView, done func()) {
	all := exchange.NewGather(len(p.Members), done)
	for i := range p.Members {
		m := &p.Members[i]
		if m.State == "away" { // a request would only time out
			all.Done()
			continue
		}
		s.broker.DescribeReplica(at, partitions.Placed{Replica: m.Replica, Node: m.Node}, func(st partitions.Status) {
			m.Compaction = compactionState(st, compacted)
			if m.Compaction == nil {
				if _, hidden := degraded.HiddenReplica(view(), []partitions.Placed{{Node: m.Node}}); hidden {
					m.State = "" // unknown; clients would wait for a replica that the leader reaches
				}
			}
			all.Done()
		})
	}
}
