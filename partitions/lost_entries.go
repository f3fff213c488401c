package partitions

import "fmt"

// ErrLostEntries means that a log lacks entries that it has acknowledged: it was restored from a
// copy, or its disk lost synced writes. It may have lost votes too, so the replica must be replaced.
var ErrLostEntries = fmt.Errorf("%w: the log is missing acknowledged entries", ErrDamaged)

// ErrDiverged means that a log has committed entries that its leader lacks, because a majority was
// restored from older copies. The replica must be replaced, but may have the only copy of those entries.
var ErrDiverged = fmt.Errorf("%w: the log has diverged from the leader's", ErrDamaged)

// StoredQuarantine is an ErrLostEntries or ErrDiverged in the form that outlasts a restart. The zero value
// is none.
type StoredQuarantine struct {
	Diverged bool
	Reason   string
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
