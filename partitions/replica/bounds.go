package replica

import "troupe/partitions"

// Bounds returns the replica's current bounds.
func (r *Replica) Bounds() partitions.Bounds {
	return partitions.Bounds{LogStart: r.applied.logStart, HighWatermark: r.applied.next, Withheld: r.applied.withheld(), Term: r.term}
}

// ServedBounds returns the bounds, and reports whether the replica serves fetches as the leader.
func (r *Replica) ServedBounds() (partitions.Bounds, bool) {
	if r.failure != nil || r.role != partitions.RoleLeader || !r.ready {
		return partitions.Bounds{}, false
	}
	return r.Bounds(), true
}
