package actors

import "troupe/partitions/sizing"

// WithSizes returns l with the budgets and worker counts that depend on the machine.
func (l Limits) WithSizes(s sizing.Sizes) Limits {
	l.Compactions, l.Uploads, l.Downloads = s.Compactions, s.Uploads, s.Downloads
	l.CacheBytes, l.TierCacheBytes = s.TailCacheBytes, s.TierCacheBytes
	l.CatchUpInFlightBytes = int(s.CatchUpBytes)
	return l
}
