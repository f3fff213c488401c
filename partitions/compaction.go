package partitions

import (
	"errors"

	"troupe/partitions/id"
)

// ErrNotCompacted means that a topic's cleanup.policy does not include compact.
var ErrNotCompacted = errors.New("partitions: the topic is not compacted")

// CompactAnswer is the response to replica.Compactor.Request.
type CompactAnswer struct {
	Request Request
	Err     error
	// Through is the compaction point. A replica is done when its compacted end has reached it.
	Through id.Offset
	Term    id.Term
}

// CompactionSettings are a topic's settings for log compaction. Durations are in milliseconds.
// The zero value disables compaction; segments that were compacted earlier stay in use.
type CompactionSettings struct {
	// Enabled is set if cleanup.policy contains compact. It needs feature level 6.
	Enabled bool
	// DeleteRetention is how long a tombstone stays after the values before it are gone
	// (delete.retention.ms).
	DeleteRetention int64
	// A record is not compacted until it is MinLag old (min.compaction.lag.ms), and is compacted at
	// age MaxLag whatever the dirty ratio (max.compaction.lag.ms).
	MinLag, MaxLag int64
	// DirtyRatio is the share of the partition's bytes that must be eligible for a pass to start
	// (min.cleanable.dirty.ratio).
	DirtyRatio float64
	// The newest records are not compacted, like those in Kafka's active segment, until
	// SegmentBytes follow them (segment.bytes) or they are SegmentMillis old (segment.ms). See
	// CompactionGrace.
	SegmentBytes, SegmentMillis int64
}

// CompactionStatus describes the compaction of one replica. It is zero unless Replica.Compacts.
type CompactionStatus struct {
	// CompactionPoint is the newest that the replica has applied. Its Purged is that of the
	// replica's manifest if that is higher.
	CompactionPoint
	// End is the replica's compacted end.
	End id.Offset
	// Records, Bytes and Segments describe the compacted segments.
	Records, Bytes int64
	Segments       int
	// LogBytes is the size of the log's segments, without the replica's other files.
	LogBytes int64

	// The replica's owner fills in the rest.

	// Running is set while a pass runs or waits for its turn, and Percent is its progress.
	Running bool
	Percent int
	// LastPass is when the last pass ended and LastMillis how long it took. Both are 0 if there was
	// none since the replica opened.
	LastPass   id.Timestamp
	LastMillis int64
	// Waiting says why the last job did not complete. It is empty once a job has completed.
	Waiting string
}
