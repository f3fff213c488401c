package actors

import (
	"slices"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Messages to the catalog's actor about replicas that are to be deleted.
type (
	// erased: a job has deleted a doomed replica that no actor served, or could not.
	erased struct {
		unlogged
		replica id.Replica
		err     error
	}
	// retry: look again at what is doomed and not forgotten.
	retry struct{ unlogged }
)

// eraseDoomed erases the doomed replicas of this node that no actor serves: a crash may have come between the deletion of a
// topic and that of its bytes. What is left over begins when these are erased.
func (c *catalogActor) eraseDoomed() {
	if c.state == nil || c.halting != nil || c.erasures > 0 {
		return
	}
	for _, d := range c.state.Doomed {
		if c.erasures == eraseAtOnce {
			return
		}
		if d.Node != c.shared.node || c.hosted[d.Replica] != nil || c.erasing[d.Replica] {
			continue
		}
		c.erasing[d.Replica] = true
		c.erasures++
		s, self := c.shared, c.self
		s.seams.Pool.Run(WorkBackground, func() {
			m := erased{replica: d.Replica}
			defer func() { s.send(self, m) }()
			defer s.rescue("erase", func(err error) { m.err = err })
			if s.seams.Disk.Registered(d.Replica) { // or else it was assigned, and taken back before it was made
				m.err = s.seams.Disk.Remove(d.Partition, d.Replica)
			}
		})
	}
}

// retry looks again at what could not be erased, or forgotten.
func (c *catalogActor) retry() {
	for _, r := range c.unerased {
		delete(c.erasing, r)
	}
	c.unerased = nil
	c.eraseDoomed()
	c.forgetErased()
}

// replicaErased notes that a doomed replica's bytes are gone, or tries again later.
func (c *catalogActor) replicaErased(replica id.Replica, err error) {
	if err != nil {
		c.log.Error("cannot remove the files of a deleted replica", "replica", uint64(replica), "error", err,
			"next", "the removal is retried automatically; check the disk if this persists")
		c.unerased = append(c.unerased, replica)
		c.later(c.limits.RestartDelayMost, c.self, retry{})
		return
	}
	c.erased = append(c.erased, replica)
	c.forgetErased()
}

// forgetErased tells the catalog what is erased. While more replicas wait for their removal it collects them, because each command has every broker
// go through all that are doomed.
func (c *catalogActor) forgetErased() {
	if c.forgetting || len(c.erased) == 0 || c.halting != nil || c.broken != nil {
		return
	}
	if len(c.erased) < forgetAtOnce && c.removals.exhausted() {
		return
	}
	c.forgetting = true
	n := min(len(c.erased), forgetAtOnce)
	forgetOrder{slices.Clone(c.erased[:n])}.propose(c)
}

// forgetOrder tells the catalog that doomed replicas are erased.
type forgetOrder struct{ replicas []id.Replica }

func (o forgetOrder) propose(c *catalogActor) { c.propose(catalog.Forget{Replicas: o.replicas}, o) }

func (o forgetOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.forgetting = false
	if err != nil {
		c.later(c.limits.RestartDelayMost, c.self, retry{})
		return
	}
	for _, r := range o.replicas {
		delete(c.erasing, r)
	}
	c.erased = c.erased[len(o.replicas):]
	c.reconcile()
	c.forgetErased()
}
