package actors

import "troupe/partitions/catalog"

// ChangeQueues proposes to open or delete a queue. It completes when this broker's Catalog shows
// the result. Partitions drop the state of a deleted queue within about a second.
//
// Errors: those of the command's Check, and those of a produce to the catalog's partition.
func (r *Router) ChangeQueues(c catalog.QueueCommand, done func(error)) {
	// An older broker would stop at a command that it cannot decode. The catalog's leader checks the
	// rest, because this broker's copy may lag.
	if err := r.checkQueueLevel(); err != nil {
		done(err)
		return
	}
	r.submitToCatalog(&queueChangeRequest{command: c, done: done})
}

type queueChangeRequest struct {
	command catalog.QueueCommand
	done    completion[error]
}

func (o *queueChangeRequest) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *queueChangeRequest) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info("queues changed", "change", o.command.String())
	}
	c.reconcile()
	o.reject(err)
}

func (o *queueChangeRequest) reject(err error) { o.done.call(err) }
