package partitions

import "troupe/partitions/id"

// fullAfterTicks is how long a leader that was elected with a full disk waits before it transfers
// leadership. By then brokers have exchanged their disk states, so it does not pick another full
// one.
const fullAfterTicks = 20

// SetDiskFull makes the replica reject batches with why, which must unwrap to ErrDiskFull. nil
// makes it accept them again. Writes that free space (a new log start and its checkpoint) use the
// reserve. A leader transfers leadership to a caught-up replica with free space, if there is one.
func (r *Replica) SetDiskFull(why error) {
	if r.full == nil && why != nil {
		r.reconfiguration.transferDelay = 0
	}
	r.full = why
}

// leaveFullDisk starts a leadership transfer to a replica with free disk space, and reports whether
// there is one.
func (r *Replica) leaveFullDisk() bool {
	next := r.successor(r.applied.configuration.Voters)
	if next == 0 || !r.hasFreeSpace(next) {
		return false
	}
	r.transferLeadership([]id.Replica{next})
	return true
}

// hasFreeSpace reports whether a replica's disk is not known to be full.
func (r *Replica) hasFreeSpace(replica id.Replica) bool {
	return r.options.Full == nil || !r.options.Full(r.nodeOf(replica))
}
