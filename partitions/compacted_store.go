package partitions

import (
	"errors"
	"fmt"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// CompactedStore holds the compacted segments of a Log. Only package wal implements it.
//
// Below the compacted end (Manifest().Through), the log's ReadBatches, FindTime and StartKeeping use
// the segments and never the entries. Such a batch is always committed, so ReadBatches returns it
// even if it ends after until.
//
// All methods may be called while the log is written and read. One goroutine at a time may commit
// files and call Install and Sweep; these also work in a damaged log, to repair it.
type CompactedStore interface {
	compaction.Files

	// Manifest returns the current manifest. It is never nil, and empty if the stored one is corrupt.
	Manifest() *compaction.Manifest

	// Install durably replaces the manifest from, which must be the current one, and then sweeps. All
	// segments of to must have been committed. The error unwraps to ErrPoisoned if it is unknown which
	// of the two is durable: the log must then be reopened.
	Install(from, to *compaction.Manifest) error

	// Sweep removes the committed segments that the manifest does not list.
	Sweep() error

	// Roll starts a new segment of the log if the last one has a record below an offset, so that
	// Log.DropFront can remove it.
	Roll(below id.Offset) error

	// FrontIndex returns the last index of the shortest prefix of segments that holds at least the
	// given number of bytes, or the log's last index.
	FrontIndex(bytes int64) id.Index

	// LogBytes returns the size on disk of all entries. It does no I/O.
	LogBytes() int64

	// BytesFrom returns the size on disk of the entries from an index to the end of the log.
	BytesFrom(index id.Index) (int64, error)
}

// ManifestOf returns a log's current manifest, which is empty if the log is nil or cannot have one.
func ManifestOf(log Log) *compaction.Manifest {
	if log != nil {
		if store := log.Compacted(); store != nil {
			return store.Manifest()
		}
	}
	return new(compaction.Manifest)
}

// AsDamage adds ErrDamaged or ErrNewer to an error of package compaction about a replica's own files.
func AsDamage(err error) error {
	switch {
	case errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer):
		return err
	case errors.Is(err, compaction.ErrCorrupt):
		return fmt.Errorf("%w: %w", err, ErrDamaged)
	case errors.Is(err, compaction.ErrVersion):
		return fmt.Errorf("%w: %w", err, ErrNewer)
	}
	return err
}
