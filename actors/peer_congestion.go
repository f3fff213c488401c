package actors

import (
	"sync/atomic"

	"troupe/partitions/id"
)

// A link counts as congested for congestedTicks after a tick in which it carried congestedBytes, in
// both directions together. Both ends therefore see about the same.
const (
	congestedBytes = 256 << 10
	congestedTicks = 40 // 2 s
)

// linkLoad measures the traffic on the link to one broker.
type linkLoad struct {
	bytes atomic.Int64 // sent and received in this tick
	left  atomic.Int32 // ticks for which the link still counts as congested
}

// tick ends the measurement of one tick. Only the ticker calls it.
func (l *linkLoad) tick() {
	if l.bytes.Swap(0) >= congestedBytes {
		l.left.Store(congestedTicks)
	} else if l.left.Load() > 0 {
		l.left.Add(-1)
	}
}

// congested reports whether messages to and from a broker may be queued behind bulk data. The link
// to a broker whose process has ended is down, so its failover is not delayed.
func (s *shared) congested(n id.Node) bool {
	p := s.peers.known.Load().byNode[n]
	return p != nil && p.load.left.Load() > 0 && p.up.Load()
}
