package partitions

import "troupe/partitions/id"

// SetDiskFull makes the replica reject batches with why, which must unwrap to ErrDiskFull. nil
// makes it accept them again. Writes that free space (a new log start and its checkpoint) use the
// reserve. A leader transfers leadership to a caught-up replica with free space, if there is one.
func (r *Replica) SetDiskFull(why error) { r.full = why }

// hasFreeSpace reports whether a replica's disk is not known to be full.
func (r *Replica) hasFreeSpace(replica id.Replica) bool {
	if replica == r.options.Replica {
		return r.full == nil
	}
	return r.options.Full == nil || !r.options.Full(r.nodeOf(replica))
}
