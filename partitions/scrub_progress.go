package partitions

import (
	"time"

	"troupe/partitions/id"
)

// ScrubProgress is how far a broker has verified its logs. A pass visits the partitions in ascending
// order. Between passes, only Completed and Findings are set.
type ScrubProgress struct {
	Completed id.Timestamp  // when the last pass ended, or 0
	Elapsed   time.Duration // how long this pass has run, without the time that the broker was down
	Partition id.Partition  // all lower ones are done
	Position  ScrubPosition // within Partition
	// Findings has the last segments that failed, one per partition. Unused elements are zero.
	Findings [8]ScrubFinding
}

// ScrubFinding locates a segment that the scrub could not verify.
type ScrubFinding struct {
	Partition id.Partition
	Position  ScrubPosition
}

// ScrubPosition is what is left to verify of one replica: first compacted segments, then the log. The
// zero value is the beginning. The ends are fixed there, because a log can grow faster than it is read.
type ScrubPosition struct {
	Offset, EndOffset id.Offset // of compacted segments; the end is exclusive
	Index, LastIndex  id.Index
	Bytes             int64 // verified so far
}
