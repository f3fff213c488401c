package partitions

import (
	"fmt"

	"troupe/partitions/id"
)

// ErrLostEntries means that a log lacks entries that it has acknowledged: it was restored from a
// copy, or its disk lost synced writes. It may have lost votes too, so the replica must be replaced.
var ErrLostEntries = fmt.Errorf("%w: the log is missing acknowledged entries", ErrDamaged)

// checkCommit returns ErrLostEntries for a heartbeat that commits beyond the end of the log, on which
// raft would panic. A leader never sends a commit index above what the follower has acknowledged.
func checkCommit(m Message, term id.Term, last id.Index) error {
	commit := id.Index(m.raft.GetCommit())
	if commit <= last || m.Kind() != KindHeartbeat || m.Term() < term {
		return nil
	}
	return fmt.Errorf("%w: the log ends at entry %d, but the replica had acknowledged entry %d; either the data "+
		"directory is an outdated copy, or the disk lost synced writes", ErrLostEntries, last, commit)
}
