package protocol

import "troupe/partitions/id"

// CompactionState is the state of log compaction on one replica.
type CompactionState struct {
	// Point is the compaction point: the leader has asked all replicas to compact below this offset.
	Point id.Offset
	// Tombstones below Purged may have been removed. Records that were superseded below Settled are
	// no longer served by any leader. Purged <= Settled <= Point, and none of them ever decreases.
	Purged, Settled id.Offset
	// End is the compacted end: this replica has compacted its log below this offset.
	End id.Offset
	// Records, Bytes and Segments describe the compacted segments, which hold the log below End.
	Records, Bytes, Segments int64
	// LogBytes is the size of the log's segments. It includes compacted records that are not deleted yet.
	LogBytes int64

	Running    bool         // whether a compaction pass is in progress or queued
	Percent    int32        // progress of that pass
	LastPass   id.Timestamp // when the last pass finished, or NoTimestamp if none has since the replica opened
	LastMillis int64        // duration of the last pass
	Waiting    string       // why the last pass did not complete, or empty
}

func (s *CompactionState) layout() []field {
	return []field{
		intField("point", &s.Point, 0),
		intField("purged", &s.Purged, 0),
		intField("settled", &s.Settled, 0),
		intField("end", &s.End, 0),
		intField("records", &s.Records, 0),
		intField("bytes", &s.Bytes, 0),
		intField("segments", &s.Segments, 0),
		intField("log_bytes", &s.LogBytes, 0),
		boolField("running", &s.Running),
		intField("percent", &s.Percent, 0),
		intField("last_pass", &s.LastPass, -1),
		intField("last_ms", &s.LastMillis, 0),
		textField("waiting", &s.Waiting),
	}
}

func (s *CompactionState) setDefaults() { s.LastPass = NoTimestamp }
