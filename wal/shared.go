package wal

import (
	"cmp"

	"troupe/partitions/id"
)

// SharedLimits bound what the logs of a data directory use together. Zero fields take their defaults.
// directory.Options describes them.
type SharedLimits struct {
	AwakeLogs       func() int
	Displaced       func()
	IndexCacheBytes int
	OpenBytes       int
}

// Shared is what the logs of one data directory have in common: the feature level, and the limits
// on their open files and memory. It is safe for concurrent use.
type Shared struct {
	level      featureLevel
	awake      *awakeLogs
	indexCache indexCache
	openMemory openMemory
}

// NewShared returns a Shared at feature level 0.
func NewShared(limits SharedLimits) *Shared {
	s := &Shared{awake: newAwakeLogs(&limits)}
	s.indexCache.maxBytes = cmp.Or(limits.IndexCacheBytes, indexCacheBytes)
	s.openMemory.init(cmp.Or(limits.OpenBytes, openBytes))
	return s
}

// Reached reports whether the cluster is known to be at a feature level.
func (s *Shared) Reached(l id.Level) bool { return s.level.reached(l) }
