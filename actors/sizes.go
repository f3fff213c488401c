package actors

import (
	"slices"

	"troupe/partitions/sizing"
)

// WithSizes returns l with the budgets and worker counts that depend on the machine.
func (l Limits) WithSizes(s sizing.Sizes) Limits {
	l.Compactions, l.Uploads, l.Downloads = s.Compactions, s.Uploads, s.Downloads
	l.CacheBytes, l.TierCacheBytes = s.TailCacheBytes, s.TierCacheBytes
	l.CatchUpInFlightBytes = int(s.CatchUpBytes)
	return l
}

// SetSizes sets the limits of the lanes that depend on the machine. Call it before Add.
func (q *JobQueue) SetSizes(s sizing.Sizes) {
	for i, kinds := range laneKinds {
		switch {
		case slices.Contains(kinds, WorkRead):
			q.lanes[i].limit = s.Reads
		case slices.Contains(kinds, WorkCompact):
			// Passes and uploads have one job each. Trims and copies get as many as the passes.
			q.lanes[i].limit = 2*(s.Compactions+smallCompactions(s.Compactions)) + s.Uploads
		}
	}
}
