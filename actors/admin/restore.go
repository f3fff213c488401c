package admin

import "troupe/partitions/catalog"

// AdvanceRestore proposes the next phase of a topic's restore. It completes when this broker's
// Catalog shows it.
//
// Errors: those of the command's Check, and those of a produce to the catalog's partition.
func (r Requests) AdvanceRestore(c catalog.AdvanceRestore, done func(error)) {
	// Only clusters that know this command have restored topics.
	if err := c.Check(r.host.Catalog()); err != nil {
		done(err)
		return
	}
	r.propose(c, done, nil)
}
