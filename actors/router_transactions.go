package actors

import (
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// Transact asks the coordinator of a transactional id.
func (r *Router) Transact(q transactions.Request, done func(transactions.Answer)) {
	done(q.Refuse(catalog.ErrLevel))
}

// Mark asks a partition's leader to write a marker.
func (r *Router) Mark(_ id.Partition, _ partitions.Marker, done func(partitions.MarkerAnswer)) {
	done(partitions.MarkerAnswer{Err: catalog.ErrLevel})
}
