package simulation

import "troupe/partitions"

// Aborted returns the store of the underlying log, or nil if it has none.
func (l *recordedLog) Aborted() partitions.AbortedStore { return partitions.AbortedStoreOf(l.Log) }
