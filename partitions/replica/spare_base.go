package replica

import "troupe/partitions"

// A follower that is behind the leader's first entry needs the base checkpoint, which may be damaged on every
// replica that is left. The records of an internal partition matter only for its state, so its leader takes its
// applied state as a spare base instead, and deletes the records before it. The follower then gets exactly what it
// would after a trim to that entry.

// snapshotBase returns the checkpoint from which a follower can start, or nil.
func (t *trimmer) snapshotBase() *partitions.Checkpoint {
	if t.base == nil && t.spare != nil && t.spare.NextOffset <= t.applied.logStart {
		return t.spare
	}
	return t.base
}

// prepareSpareBase takes the next step toward a spare base, if a follower of a ready leader needs one.
func (r *Replica) prepareSpareBase() {
	if !r.log.baseMissing || r.stateMachine == nil {
		return
	}
	r.log.baseMissing = false // Raft sets it again at its next attempt
	if r.trimmer.spare == nil {
		r.trimmer.spare = r.appliedCheckpoint()
	}
	r.retainer.proposeOwnStart(r.trimmer.spare.NextOffset)
}
