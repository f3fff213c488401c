package partitions

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
)

// ErrLostEntries means that a log lacks entries that it has acknowledged: it was restored from a
// copy, or its disk lost synced writes. It may have lost votes too, so the replica must be replaced.
var ErrLostEntries = fmt.Errorf("%w: the log is missing acknowledged entries", ErrDamaged)

// ErrDiverged means that a log has committed entries that its leader lacks, because a majority was
// restored from older copies. The replica must be replaced, but may have the only copy of those entries.
var ErrDiverged = fmt.Errorf("%w: the log has diverged from the leader's", ErrDamaged)

const lostEntriesCauses = "either the data directory is an outdated copy, or the disk lost synced writes"

// StoredQuarantine is an ErrLostEntries or ErrDiverged in the form that outlasts a restart. The zero value
// is none.
type StoredQuarantine struct {
	Diverged bool
	Reason   string
}

// QuarantineToStore converts a replica's failure. ok is false if it is of another kind.
func QuarantineToStore(failure error) (q StoredQuarantine, ok bool) {
	if q.Diverged = errors.Is(failure, ErrDiverged); !q.Diverged && !errors.Is(failure, ErrLostEntries) {
		return q, false
	}
	q.Reason = internalText.ReplaceAllString(failure.Error(), "")
	return q, true
}

// Err returns the failure that was stored, or nil.
func (q StoredQuarantine) Err() error {
	if q == (StoredQuarantine{}) {
		return nil
	}
	return storedError(q)
}

type storedError StoredQuarantine

func (e storedError) Error() string { return ErrDamaged.Error() + ": " + e.Reason }

func (e storedError) Unwrap() error {
	if e.Diverged {
		return ErrDiverged
	}
	return ErrLostEntries
}

// checkCommit returns ErrLostEntries for a heartbeat that commits beyond the end of the log, on which
// raft would panic. A leader never sends a commit index above what the follower has acknowledged.
func checkCommit(m Message, term id.Term, last id.Index) error {
	commit := id.Index(m.raft.GetCommit())
	if commit <= last || m.Kind() != KindHeartbeat || m.Term() < term {
		return nil
	}
	return fmt.Errorf("%w: the log ends at entry %d, but the replica had acknowledged entry %d; %s",
		ErrLostEntries, last, commit, lostEntriesCauses)
}
