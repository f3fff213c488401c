package wal

import (
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// Config describes a log to OpenLog.
type Config struct {
	System       fsys.System
	Path         string // the replica's directory
	Owner        id.Replica
	SegmentBytes int
	Shared       *Shared
	// IgnoreOpenBytes exempts the log from SharedLimits.OpenBytes.
	IgnoreOpenBytes bool
	Spare           *fsys.Spare      // nil: none
	Journal         *journal.Journal // nil: none
	Pacer           *device.Pacer    // nil: none

	// Failure is valid if HasFailure is set, which says that this process has recorded one for the log.
	Failure    Failure
	HasFailure bool
	// NamesDurable is set if no earlier process can have left unsynced names in the directory.
	NamesDurable bool
	// FirstOpen is set if this process has not opened the log before.
	FirstOpen bool

	// OnRelease is called once, when the log is closed, with the error that poisoned it, if any,
	// and its durable index. It is not called if OpenLog fails.
	OnRelease func(poison error, durable id.Index)
}

// Failure records that a write or fsync of a log has failed in this process, so that its files may
// read differently from what is on disk.
type Failure struct {
	// Poisoned is set if the failure happened while the log was open. Nothing above Durable is then
	// trusted, even if it verifies; none of it was acknowledged. Otherwise an open failed, or a
	// write found the disk full: the files are as trustworthy as before, but nothing is certainly
	// durable.
	Poisoned bool
	// Durable is the highest index that is known to be durable.
	Durable id.Index
}

// OpenLog repairs and opens a log: see the package comment. The caller must have exclusive use of
// its files. A damaged log opens read-only. The error unwraps to partitions.ErrDamaged if not even
// that is possible, or to partitions.ErrNewer. Other errors are the operating system's: the next
// attempt must then get the Failure that is returned with them.
func OpenLog(c Config) (*Log, Failure, error) {
	o := &opening{
		sys: c.System, directory: c.Path, owner: c.Owner, segmentBytes: c.SegmentBytes, spare: c.Spare,
		awake: c.Shared.awake, level: &c.Shared.level, indexCache: &c.Shared.indexCache, journal: c.Journal, pacer: c.Pacer,
		failure: c.Failure, hasFailure: c.HasFailure, namesDurable: c.NamesDurable, firstOpen: c.FirstOpen,
	}
	if !c.IgnoreOpenBytes {
		o.memory = &c.Shared.openMemory
	}
	l, err := o.open()
	if err != nil {
		return nil, o.failure, err
	}
	l.onRelease = c.OnRelease
	return l, Failure{}, nil
}
