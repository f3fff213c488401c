package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// Reads is the part of a replica that serves consumers: fetches (fetch.go), lookups of offsets
// (offsets.go) and of leader epochs (epochs.go). It never proposes an entry.
type Reads struct {
	*replicaState
	host     readsHost
	node     *raftNode
	follower *followerReads
	buffers  *entryBuffers

	// These are read only.
	role      *partitions.Role
	leading   *leading
	want      *Assignment
	aborted   *partitions.AbortedRanges
	compactor *Compactor
	tiering   *Tiering
	trimming  *trimming

	parked []partitions.Fetch // in order of arrival; every Offset lies at or above its readEnd
	latest []latest
	epochs epochStarts
}

// readsHost is what Reads needs its replica to do.
type readsHost interface {
	serving() error
	notLeader() error
	drain()
	segmentsEnd() id.Offset
	appliedInLog() id.Index
}

// Reads returns the part of the replica that serves consumers.
func (r *Replica) Reads() *Reads { return &r.reads }

// Bounds returns the replica's current bounds.
func (r *Reads) Bounds() partitions.Bounds {
	return partitions.Bounds{LogStart: r.applied.logStart, HighWatermark: r.applied.next, Withheld: r.applied.withheld(), Term: r.term}
}

// ServedBounds returns the bounds, and reports whether the replica serves fetches as the leader.
func (r *Reads) ServedBounds() (partitions.Bounds, bool) {
	if r.failure != nil || *r.role != partitions.RoleLeader || !r.ready {
		return partitions.Bounds{}, false
	}
	return r.Bounds(), true
}
