package replica

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

const lostEntriesCauses = "either the data directory is an outdated copy, or the disk lost synced writes"

// QuarantineToStore converts a replica's failure. ok is false if it is of another kind.
func QuarantineToStore(failure error) (q partitions.StoredQuarantine, ok bool) {
	if q.Diverged = errors.Is(failure, partitions.ErrDiverged); !q.Diverged && !errors.Is(failure, partitions.ErrLostEntries) {
		return q, false
	}
	q.Reason = internalText.ReplaceAllString(failure.Error(), "")
	return q, true
}

// checkCommit returns ErrLostEntries for a heartbeat that commits beyond the end of the log, on which
// raft would panic. A leader never sends a commit index above what the follower has acknowledged.
func checkCommit(m Message, term id.Term, last id.Index) error {
	commit := id.Index(m.raft.GetCommit())
	if commit <= last || m.Kind() != KindHeartbeat || m.Term() < term {
		return nil
	}
	return fmt.Errorf("%w: the log ends at entry %d, but the replica had acknowledged entry %d; %s",
		partitions.ErrLostEntries, last, commit, lostEntriesCauses)
}
