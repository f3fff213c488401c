package oracle

import "troupe/partitions/id"

// bound returns each partition's highest requested trim offset. Records below it may be missing.
func (o *Oracle) bound() map[id.Partition]id.Offset {
	bound := map[id.Partition]id.Offset{}
	for _, t := range o.history.Trims {
		bound[t.Partition] = max(bound[t.Partition], t.Before)
	}
	return bound
}

// trims checks that exactly the requested records were deleted.
func (o *Oracle) trims() *Violation {
	bound := o.bound()
	for _, t := range o.history.Trims {
		if t.Completed != Never && t.LogStart < t.Before {
			return NewViolation("not-deleted", "%v was trimmed to offset %d, but the response has the lower log "+
				"start offset %d",
				t.Partition, t.Before, t.LogStart)
		}
	}
	for _, p := range o.history.Polls {
		if p.LogStart > bound[p.Partition] {
			return NewViolation("deleted-unasked", "%v starts at offset %d, but clients only asked to delete records "+
				"before offset %d",
				p.Partition, p.LogStart, bound[p.Partition])
		}
	}
	return nil
}
