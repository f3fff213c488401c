package simulation

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// StartWithin returns the offset from which the log's segments take at most bytes. The last segment
// is always kept.
//
// Deprecated: Use StartKeeping.
func (t *Twin) StartWithin(bytes int64) (next id.Offset, err error) {
	if t.closed {
		return 0, partitions.ErrClosed
	}
	first := len(t.segments) - 1
	for left := bytes - t.segments[first].size; first > 0 && left >= t.segments[first-1].size; first-- {
		left -= t.segments[first-1].size
	}
	for i, e := range t.entries {
		if t.first+id.Index(i) < t.segments[first].first && e.batch && !e.lost {
			next = e.next
		}
	}
	return next, nil
}

// Mirror tracks which contents of real files are durable.
//
// Deprecated: It has no exported methods.
type Mirror = fileTracker
