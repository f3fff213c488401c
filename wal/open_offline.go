package wal

import (
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// OfflineLogs lets the offline tools use logs that belong to no open directory.
type OfflineLogs struct{}

// Reopen implements offline.Logs.
func (OfflineLogs) Reopen(sys fsys.System, directory string, owner id.Replica) (partitions.Recovered, error) {
	opening := &opening{sys: sys, directory: directory, owner: owner, segmentBytes: format.DefaultSegmentBytes}
	l, err := opening.open()
	if err != nil {
		return partitions.Recovered{}, err
	}
	l.onRelease = func(error, id.Index) {}
	return l.Recovered(), l.Close()
}

// CreateCompacted implements offline.Logs.
func (OfflineLogs) CreateCompacted(sys fsys.System, directory string) (compaction.TempFile, error) {
	return (&compactedStore{log: &Log{sys: sys, directory: directory}}).Create()
}

// VerifyAborted implements offline.Logs.
func (OfflineLogs) VerifyAborted(directory string, c *partitions.Checkpoint, trimmed id.Index) (string, error) {
	return verifyAborted(directory, c, trimmed)
}
