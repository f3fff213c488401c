package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/id"
)

// CatchUpQuota limits how fast leaders read from disk for followers that lag behind the tail. Many
// replicas share one, so it must be safe for concurrent use. A denied read is retried on the
// follower's next response, at the latest after a heartbeat.
type CatchUpQuota interface {
	// Allowance returns how many bytes may be read now. It may be 0.
	Allowance() int
	// Spend records how many bytes were read. That may exceed the allowance, because entries are
	// read whole. urgent is set if the read ignored the allowance.
	Spend(bytes int, urgent bool)
}

// ThrottledQuota is a CatchUpQuota that an operator may have lowered for a move.
type ThrottledQuota interface {
	CatchUpQuota
	// Throttled reports whether such a limit applies now. A new replica then becomes a voter only
	// when it has read its backlog: a quorum that waited for it would lift the limit.
	Throttled() bool
}

// stallTicks is how long the applied index may stall before the quota is ignored. A stall means
// that the quorum needs a lagging follower, and that writes are waiting for it.
const stallTicks = 10

// catchUpReads applies a CatchUpQuota to one replica.
type catchUpReads struct {
	quota        CatchUpQuota // nil: none
	applied      id.Index     // at the last tick
	stalledTicks int          // ticks for which applied has not advanced although the log has more entries

	missed bool        // Raft has asked for entries that need a BacklogRead
	loaded []*pb.Entry // set during SendBacklog, until Raft takes them
}

func (p *catchUpReads) tick(applied, last id.Index) {
	p.stalledTicks++
	if applied != p.applied || applied == last {
		p.stalledTicks = 0
	}
	p.applied = applied
}

func (p *catchUpReads) urgent() bool { return p.stalledTicks >= stallTicks }

func (p *catchUpReads) throttled() bool {
	q, ok := p.quota.(ThrottledQuota)
	return ok && q.Throttled()
}

// allowance returns how many of the wanted bytes may be read for a follower now.
func (p *catchUpReads) allowance(want int) int {
	if p.quota == nil || p.urgent() {
		return want
	}
	return min(want, p.quota.Allowance())
}

func (p *catchUpReads) spend(bytes int) {
	if p.quota != nil {
		p.quota.Spend(bytes, p.urgent())
	}
}

// ReserveCatchUp reports whether compacted data of a given size may be read for a peer now, and if so
// charges it to the quota. As with entries, any allowance admits a whole read, and no limit applies
// while the partition lacks a quorum.
func (r *Replica) ReserveCatchUp(bytes int) bool {
	if r.catchUp.allowance(bytes) == 0 {
		return false
	}
	r.catchUp.spend(bytes)
	return true
}
