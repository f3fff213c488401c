package actors

import (
	"slices"

	"troupe/actors/internal/env"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Messages to the catalog actor about doomed replicas, which the catalog has marked for deletion.
type (
	// erased reports the result of deleting a doomed replica that had no actor.
	erased struct {
		unlogged
		replica id.Replica
		err     error
	}
	// retry triggers another attempt to erase and forget doomed replicas.
	retry struct{ unlogged }
)

// eraseDoomed deletes this node's doomed replicas that have no actor, for example after a crash
// between the deletion of a topic and that of its files. It starts up to maxErasures jobs, and the
// rest when those have ended. It sets aside those that a recovery has abandoned.
func (c *catalogActor) eraseDoomed() {
	if c.state == nil || c.halting != nil || c.erasures > 0 {
		return
	}
	for _, d := range c.state.Doomed {
		if c.erasures == maxErasures {
			return
		}
		if d.Node != c.shared.node || c.hosted[d.Replica] != nil || c.erasing[d.Replica] {
			continue
		}
		c.erasing[d.Replica] = true
		c.erasures++
		s, self, erase := c.shared, c.self, c.seams.Disk.Remove
		if isAbandoned(c.state, d.Partition, d.Replica) {
			erase = s.abandoned.setAside
		}
		s.seams.Pool.Run(env.WorkBackground, func() {
			m := erased{replica: d.Replica}
			defer func() { s.send(self, m) }()
			defer s.RecoverPanic("erase", func(err error) { m.err = err })
			if s.seams.Disk.Registered(d.Replica) {
				m.err = s.quarantines.remove(d.Partition, d.Replica, erase)
			} else { // unassigned before its creation ended
				m.err = s.seams.Disk.RemoveUnregistered(d.Partition, d.Replica)
			}
		})
	}
}

// retry repeats the deletions and Forget commands that have failed.
func (c *catalogActor) retry() {
	for _, r := range c.unerased {
		delete(c.erasing, r)
	}
	c.unerased = nil
	c.eraseDoomed()
	c.forgetErased()
}

// replicaErased records that a doomed replica's files are gone, or schedules a retry.
func (c *catalogActor) replicaErased(replica id.Replica, err error) {
	if err != nil {
		c.log.Error("cannot remove the files of a deleted replica", "replica", uint64(replica), "error", err,
			"next", "the removal is retried automatically; check the disk if this persists")
		c.unerased = append(c.unerased, replica)
		c.sendAfter(c.limits.RestartDelayMost, c.self, retry{})
		return
	}
	if c.tiers.IsUploading(replica) {
		c.unerased = append(c.unerased, replica)
		c.sendAfter(c.limits.RoundsEvery, c.self, retry{})
		c.forgetErased() // the others may have waited for this one
		return
	}
	c.erased = append(c.erased, replica)
	c.forgetErased()
}

// forgetErased reports erased replicas to the catalog. It batches them while more removals are
// queued, because each command makes every broker scan all doomed replicas.
func (c *catalogActor) forgetErased() {
	if c.forgetting || len(c.erased) == 0 || c.halting != nil || c.broken != nil {
		return
	}
	if len(c.erased) < maxForgetBatch && c.removals.Exhausted() {
		return
	}
	c.forgetting = true
	n := min(len(c.erased), maxForgetBatch)
	forgetProposal{slices.Clone(c.erased[:n])}.propose(c)
}

// forgetProposal tells the catalog that doomed replicas are erased.
type forgetProposal struct{ replicas []id.Replica }

func (o forgetProposal) propose(c *catalogActor) { c.propose(catalog.Forget{Replicas: o.replicas}, o) }

func (o forgetProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.forgetting = false
	if err != nil {
		c.sendAfter(c.limits.RestartDelayMost, c.self, retry{})
		return
	}
	for _, r := range o.replicas {
		delete(c.erasing, r)
	}
	c.erased = c.erased[len(o.replicas):]
	c.reconcile()
	c.register.noteRemoved(c.shared, c.state, len(o.replicas), len(c.hosted))
	c.forgetErased()
}
