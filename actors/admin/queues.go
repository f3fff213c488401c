package admin

import "troupe/partitions/catalog"

// ChangeQueues proposes to open or delete a queue. It completes when this broker's Catalog shows
// the result. Partitions drop the state of a deleted queue within about a second.
//
// Errors: those of the command's Check, and those of a produce to the catalog's partition.
func (r Requests) ChangeQueues(c catalog.QueueCommand, done func(error)) {
	r.propose(c, done, func(catalog.Result) { r.host.Logger().Info("queues changed", "change", c.String()) })
}
