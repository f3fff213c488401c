package replica

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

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

// checkQuorumSpace returns an error if every quorum has a follower with a full disk. Followers store
// whatever they get, so further batches would use up the reserve that committing a trim needs.
func (r *Replica) checkQuorumSpace() error {
	if r.options.FullNow == nil {
		return nil
	}
	for _, voters := range [...][]id.Replica{r.applied.configuration.Voters, r.applied.configuration.Outgoing} {
		full := 0
		for _, v := range voters {
			if n := r.nodeOf(v); v != r.options.Replica && n != 0 && r.options.FullNow(n) {
				full++
			}
		}
		if full > 0 && 2*full >= len(voters) {
			return fmt.Errorf("%v: %w or stalled on %d of its %d brokers; see `troupe cluster status`",
				r.options.Partition, partitions.ErrDiskFull, full, len(voters))
		}
	}
	return nil
}

func (r *Replica) diskFull() bool { return r.full != nil }
