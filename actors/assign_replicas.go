package actors

import "troupe/partitions/catalog"

// Assign proposes new nodes for a partition's replicas. It completes when this broker knows the new
// assignment; the partition moves afterwards.
//
// Errors: partitions.ErrUnknownTopic, catalog.ErrInvalidAssignment, ErrAssignmentChanged,
// ErrMoveUnderWay, ErrUnknownNode, and those of a produce to the catalog's partition.
func (r *Router) Assign(c catalog.Assign, done func(*catalog.Topic, error)) {
	r.submitToCatalog(&assignRequest{command: c, done: done})
}

type assignRequest struct {
	command catalog.Assign
	done    resultCompletion[*catalog.Topic]
}

func (o *assignRequest) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *assignRequest) conclude(c *catalogActor, r catalog.Result, err error) {
	if err == nil {
		a := r.Topic.Partitions[o.command.Partition.Number]
		c.log.Info("partition assigned", "partition", c.state.Name(o.command.Partition), "replicas", len(a.Replicas), "leaving", len(a.Leaving))
	}
	c.reconcile()
	o.complete(r.Topic, err)
}

func (o *assignRequest) complete(t *catalog.Topic, err error) {
	o.done.call(t, err)
}

func (o *assignRequest) reject(err error) { o.complete(nil, err) }
