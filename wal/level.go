package wal

import (
	"sync/atomic"

	"troupe/partitions/id"
)

// The feature levels from which a data directory may hold a format. They equal the constants of
// package catalog, which this package does not import.
const (
	// JournalLevel allows the commit journal.
	JournalLevel id.Level = 8
	// IndexLevel allows segment index files.
	IndexLevel id.Level = 8
	// QueueLevel allows queue entries.
	QueueLevel id.Level = 9
	// RegisterFloorLevel allows a floor in the register.
	RegisterFloorLevel id.Level = 17
	// SteadyStateLevel allows the derived files that keep old logs as cheap as new ones.
	SteadyStateLevel id.Level = 21
)

// featureLevel is the cluster's feature level as far as this process knows it. It is not stored: it
// is 0 after every start until the broker has read the catalog. So it decides only what may be
// written. Whatever is found on disk is read at any level.
type featureLevel struct{ value atomic.Uint32 }

// reached reports whether the cluster is known to be at a level. A nil featureLevel is at none.
func (f *featureLevel) reached(l id.Level) bool { return f != nil && f.value.Load() >= uint32(l) }

// SetFeatureLevel allows the formats up to the given feature level of the cluster, also for logs
// that are already open. It does no I/O, and ignores a level that is lower than an earlier one.
func (s *Shared) SetFeatureLevel(l id.Level) {
	for {
		old := s.level.value.Load()
		if old >= uint32(l) || s.level.value.CompareAndSwap(old, uint32(l)) {
			return
		}
	}
}
