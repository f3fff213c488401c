package admin

import "troupe/partitions/catalog"

// ChangeQueues proposes to open or delete a queue. It completes when this broker's Catalog shows
// the result. Partitions drop the state of a deleted queue within about a second.
//
// Errors: those of the command's Check, and those of a produce to the catalog's partition.
func (r Requests) ChangeQueues(c catalog.QueueCommand, done func(error)) {
	// An older broker would stop at a command that it cannot decode. The catalog's leader checks the
	// rest, because this broker's copy may lag.
	if err := r.host.CheckQueueLevel(); err != nil {
		done(err)
		return
	}
	r.propose(c, done, func(catalog.Result) { r.host.Logger().Info("queues changed", "change", c.String()) })
}
