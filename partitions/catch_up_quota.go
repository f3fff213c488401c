package partitions

import "troupe/partitions/id"

// CatchUpQuota bounds how much leaders read from their logs for followers that have fallen behind what is in memory. Many replicas
// share one, from as many goroutines as they run on. What it does not allow is asked for again: when the follower answers
// the next time, which a heartbeat sees to at the latest.
type CatchUpQuota interface {
	// Allowance is how many bytes one may read now; 0: none for the moment.
	Allowance() int
	// Spend tells how many bytes were read. That may be more than was allowed: an entry is read whole. Urgent: they were read
	// without regard to what was allowed.
	Spend(bytes int, urgent bool)
}

// ThrottledQuota is a CatchUpQuota that an operator may have lowered for a move.
type ThrottledQuota interface {
	CatchUpQuota
	// Throttled reports whether such a limit applies now. A new replica then becomes a voter only
	// when it has read its backlog: a quorum that waited for it would lift the limit.
	Throttled() bool
}

// stallTicks is how long the log may go on without anything being applied before followers that are behind are sent what they
// lack as fast as they take it: without one of them there is no quorum, and whoever writes waits for nothing else.
const stallTicks = 10

// catchUpReads is a replica's regard for the pace.
type catchUpReads struct {
	quota   CatchUpQuota // nil: none
	applied id.Index     // at the last tick
	still   int          // ticks for which that has not moved although the log goes on behind it
}

func (p *catchUpReads) tick(applied, last id.Index) {
	p.still++
	if applied != p.applied || applied == last {
		p.still = 0
	}
	p.applied = applied
}

func (p *catchUpReads) urgent() bool { return p.still >= stallTicks }

func (p *catchUpReads) throttled() bool {
	q, ok := p.quota.(ThrottledQuota)
	return ok && q.Throttled()
}

// allowance is how many of so many bytes may be read for a follower now.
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
