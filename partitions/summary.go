package partitions

import "troupe/partitions/id"

// SummaryStore keeps what retention needs to know about a Log's closed segments, so that they can be
// deleted unread. Summaries are derived from the entries and may be lost at any time.
//
// All methods may be called while the log is written and read.
type SummaryStore interface {
	// SegmentAt returns the bounds of the segment that holds an entry, or of the first segment if the
	// entry was dropped. last is 0 for the active segment. It does no I/O.
	SegmentAt(index id.Index) (first, last id.Index)

	// MayDropFirst reports whether Log.FrontEnd may find a segment. It never waits for the disk.
	MayDropFirst(start id.Offset, below id.Index) bool

	// Save stores the summary of a committed segment, if it can. No error affects the log.
	Save(s Summary)

	// Load returns the summary of the segment that ends at an index.
	Load(last id.Index) (s Summary, ok bool)

	// FindExpiry is SegmentIndex.FindTime, but may stop at a batch that is up to 250 ms older than t.
	// The timestamp is then that of a later batch.
	FindExpiry(t id.Timestamp, from, until id.Offset, maxBytes int64) (id.Offset, id.Timestamp, bool, error)
}

// Summary is a replica's part of the summary of a segment.
type Summary struct {
	Last id.Index // the segment's last entry
	// State is the state as of Last. It is nil if it was omitted to save space.
	State *Checkpoint
}
