package actors

import (
	"maps"
	"slices"

	"troupe/partitions/id"
)

// gone notifies the catalog actor that a partition has ended. erased is set if its files were
// deleted.
type gone struct {
	unlogged
	address *address
	erased  bool
}

// replicaGone handles a partition's report that it has ended.
func (c *catalogActor) replicaGone(m gone) {
	replica := m.address.replica
	leaving := c.hosted[replica] != nil && c.hosted[replica].leaving
	delete(c.hosted, replica)
	c.yielded(replica)
	if leaving && c.halting == nil {
		if m.erased {
			c.erasing[replica] = true
			c.replicaErased(replica, nil)
		} else {
			c.sendAfter(c.limits.RestartDelayMost, c.self, retry{})
			c.eraseDoomed()
		}
		c.startSuccessors(m.address.partition)
	}
	c.ready() // the start no longer waits for this replica
	c.finish()
}

// yielded notifies the catalog actor that a partition no longer leads, or has no replica to
// transfer leadership to.
type yielded struct {
	unlogged
	address *address
}

// maxYielding bounds the transfers in progress. More would only delay each other, and other writes.
const maxYielding = 1000

// yield asks every partition to transfer its leadership.
func (c *catalogActor) yield(done func()) {
	if c.onYielded != nil || c.halting != nil {
		c.safely(done)
		return
	}
	c.yields.Store(true)
	c.onYielded, c.yielding = done, map[id.Replica]bool{}
	for _, r := range slices.Sorted(maps.Keys(c.hosted)) {
		c.yielding[r], c.unasked = true, append(c.unasked, c.hosted[r].address)
	}
	c.yielded(0)
}

// yielded records that a replica has finished yielding.
func (c *catalogActor) yielded(r id.Replica) {
	delete(c.yielding, r)
	for len(c.unasked) > 0 && len(c.yielding)-len(c.unasked) < maxYielding && c.halting == nil {
		c.send(c.node, yieldRequest{address: c.unasked[0]})
		c.unasked = c.unasked[1:]
	}
	if done := c.onYielded; done != nil && (len(c.yielding) == 0 || c.halting != nil) {
		c.onYielded = nil
		c.safely(done)
	}
}

// halt stops every partition, then the broker.
func (c *catalogActor) halt(done func()) {
	if c.halting != nil {
		return
	}
	c.halting = done
	c.stopping.Store(int32(len(c.hosted)))
	c.yielded(0)
	c.completeStart(errStopped)
	c.rejectAll()
	for _, r := range slices.Sorted(maps.Keys(c.hosted)) {
		c.send(c.node, leaveRequest{address: c.hosted[r].address})
	}
	c.finish()
}

// finish stops the actor tree of a stopping broker once no partition or erasure is running.
func (c *catalogActor) finish() {
	if c.halting == nil || len(c.hosted) > 0 || c.erasures > 0 {
		return
	}
	c.system.Root.Stop(c.node)
	c.safely(c.halting)
}
