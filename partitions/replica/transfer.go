package replica

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// TransferTo starts handing leadership to a voter, and reports whether that voter leads already.
// It may be repeated until it does. It returns ErrUnavailable if the voter is down, lagging, demoted
// or out of disk space, and otherwise the errors of a replica that does not serve.
func (r *Replica) TransferTo(to id.Replica) (leads bool, err error) {
	if err := r.serving(); err != nil || to == r.options.Replica {
		return err == nil, err
	}
	if !slices.Contains(r.applied.configuration.Voters, to) || !slices.Contains(r.caughtUp(), to) || !r.hasFreeSpace(to) {
		return false, fmt.Errorf("replica %d cannot become the leader: it must be an in-sync voter and have free "+
			"disk space: %w", to, partitions.ErrUnavailable)
	}
	if cause := r.choice.cause(to); cause > partitions.DemotedUnsteady && !r.choice.accepts(to) {
		return false, fmt.Errorf("replica %d cannot become the leader: broker %v is demoted (cause: %v): %w",
			to, r.nodeOf(to), cause, partitions.ErrUnavailable)
	}
	r.transferLeadership([]id.Replica{to})
	return false, nil
}
