package admin

import "troupe/partitions/catalog"

// Assign proposes new nodes for a partition's replicas. It completes when this broker knows the new
// assignment; the partition moves afterwards.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidAssignment, ErrAssignmentChanged,
// ErrMoveUnderWay, ErrUnknownNode, and those of a produce to the catalog's partition.
func (r Requests) Assign(c catalog.Assign, done func(*catalog.Topic, error)) {
	r.host.Propose(c, func(result catalog.Result) {
		a := result.Topic.Partitions[c.Partition.Number]
		r.host.Logger().Info("partition assigned", "partition", r.host.Catalog().Name(c.Partition), "replicas", len(a.Replicas), "leaving", len(a.Leaving))
	}, done)
}
