package capacity

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Report describes one broker's disk and replicas at one moment. It is immutable.
type Report struct {
	Measured   bool   // Free and FileSystem are known
	Opening    bool   // the broker has just started, and does not know the sizes of all replicas yet
	Free       int64  // bytes above the reserve
	FileSystem uint64 // see partitions.Space
	CopyRate   int64  // bytes per second by which its incoming replicas grow together
	Replicas   []Replica
}

// Replica is a replica with files on the broker's disk, even if they are being deleted.
type Replica struct {
	ID        id.Replica
	Partition id.Partition
	Bytes     int64 // in the measure of Report.Free, which may count inodes; 0 if its log has not been opened
	WriteRate int64 // bytes per second; 0 if it is idle, incoming or was opened only recently
	Incoming  bool  // see IsIncoming
}

// IsIncoming reports whether a replica was created for a move that has not finished.
func IsIncoming(a catalog.Assignment, r id.Replica) bool {
	return a.Moving() && a.Fresh != 0 && r >= a.Fresh
}

// Reports has the newest report of each broker that has sent one.
type Reports map[id.Node]*Report
