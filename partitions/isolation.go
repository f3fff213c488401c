package partitions

import "troupe/partitions/id"

// End returns the offset below which a read with this isolation may return records.
func (i Isolation) End(highWatermark id.Offset, w Withheld) id.Offset {
	if i == ReadUncommitted {
		return highWatermark
	}
	return w.StableOffset(highWatermark)
}
