package protocol

import "troupe/partitions/id"

// TierState describes the records that a partition has moved to the object store.
type TierState struct {
	// End is the tier end: records below it are read from the object store. There are none if End is
	// at most the log start.
	End id.Offset
	// Bytes and Segments describe the tiered segments, which all replicas share.
	Bytes, Segments int64
	// ManifestTerm and ManifestAttempt are the numbers in the key of the committed manifest, or 0.
	ManifestTerm, ManifestAttempt int64
	// Backlog estimates the bytes that have left local retention and are not uploaded yet. It is 0
	// unless the leader responded.
	Backlog int64
	// Problem says why the leader cannot use the object store, or is empty. Writes and reads from End
	// on are not affected.
	Problem string
	// Orphans counts the objects that no manifest lists, and that only the operator may delete.
	Orphans int64
}

func (s *TierState) layout() []field {
	return []field{
		intField("end", &s.End, 0),
		intField("bytes", &s.Bytes, 0),
		intField("segments", &s.Segments, 0),
		intField("manifest_term", &s.ManifestTerm, 0),
		intField("manifest_attempt", &s.ManifestAttempt, 0),
		intField("backlog", &s.Backlog, 0),
		textField("problem", &s.Problem),
		intField("orphans", &s.Orphans, 0),
	}
}
