package protocol

import "troupe/partitions/id"

// Records returns the number of records in the partition, or 0 if no replica responded. Offsets
// whose records compaction has removed do not count. The result is an upper bound if the log start
// is inside a compacted segment, or if a repair left a gap.
func (p *DescribedPartition) Records() int64 {
	if p.Compaction == nil || p.Compaction.End <= p.LogStart {
		return offsetsBetween(p.LogStart, p.HighWatermark)
	}
	end := min(p.Compaction.End, p.HighWatermark)
	return min(p.Compaction.Records, offsetsBetween(p.LogStart, end)) + offsetsBetween(end, p.HighWatermark)
}

// recoverySkip is the number of offsets that the recovery of a partition skips.
const recoverySkip = 1 << 48

// offsetsBetween returns the number of offsets in [start, end), without those skipped by recoveries.
func offsetsBetween(start, end id.Offset) int64 {
	return max(0, int64(end%recoverySkip-start%recoverySkip))
}
