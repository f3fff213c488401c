package partitions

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
