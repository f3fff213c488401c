package partitions

import (
	"fmt"

	"troupe/partitions/id"
)

// ErrIndexing is returned by one step of a lookup by time that needs further steps. What the step has
// scanned is not scanned again. It unwraps to ErrNotReady.
var ErrIndexing = fmt.Errorf("%w: the timestamp lookup has not finished scanning the log; retry", ErrNotReady)

// SegmentIndex has the offset and time bounds of a Log's closed segments. Only package wal implements it.
// Bounds that are not stored on disk are found by scanning the segment.
//
// All methods may be called while the log is written and read.
type SegmentIndex interface {
	// FindTime is Log.FindTime, but returns ErrIndexing once it has scanned about maxBytes of segments.
	FindTime(t id.Timestamp, from, until id.Offset, maxBytes int64) (at id.Offset, stamp id.Timestamp, found bool, err error)

	// Complete reports whether Build has nothing to do.
	Complete() bool

	// Build scans about maxBytes of the segments without bounds, and stores the result if the feature level
	// allows that. Only read errors are returned, and no error affects the log.
	Build(maxBytes int64) error
}
