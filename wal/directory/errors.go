package directory

import "errors"

// Errors that this package returns besides partitions.ErrDamaged, ErrPoisoned, ErrClosed and
// ErrNewer.
var (
	// ErrRecovering: the recovery of the cluster's catalog in this data directory was interrupted, and must be finished first.
	ErrRecovering = errors.New("wal: catalog recovery was interrupted in this data directory; " +
		"run `troupe cluster recover` on it again")
	// ErrEpoch: the data directory cannot change from its epoch to the requested one.
	ErrEpoch = errors.New("wal: different catalog epoch")
	// ErrOpen: the replica's log is open already; a log has one owner.
	ErrOpen = errors.New("wal: log is already open")
	// ErrNotRegistered: no replica of that id was ever created in this data directory.
	ErrNotRegistered = errors.New("wal: replica does not exist in this data directory")
)
