package partitions

import "troupe/partitions/id"

// AbandonedLog is the log of a replica that a recovery has abandoned. Its broker keeps it for a
// while, because it may have the only copy of some records.
type AbandonedLog struct {
	Path  string       // of the replica's directory
	Since id.Timestamp // when it was set aside, rounded down to a second
	Bytes int64
}
