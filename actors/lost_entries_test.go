package actors

import (
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TestRolledBackReplicaIsReplaced restarts a follower with logs that lack their last acknowledged
// entry, as on a copy of its data directory that its peers did not detect.
func TestRolledBackReplicaIsReplaced(t *testing.T) {
	c, p := replicated(t)
	b := c.brokers[0]
	for i := 1; b == c.leader(p) || b == c.leader(catalog.Partition()); i++ {
		b = c.brokers[i]
	}
	b.kill()
	before := map[id.Partition]id.Replica{}
	for _, at := range []id.Partition{p, catalog.Partition()} {
		m := b.memoryOf(at)
		m.entries = m.entries[:len(m.entries)-1]
		m.synced = len(m.entries)
		m.durable.Commit = min(m.durable.Commit, m.entries[len(m.entries)-1].Index)
		m.state, before[at] = m.durable, m.replica
	}
	b.start()
	for at, old := range before {
		c.until("replaced", func() bool {
			a := b.node.router.find(at)
			return a != nil && a.replica != old && a.readProblem() == ""
		})
	}
	c.pass(5 * time.Second)
	if len(b.ready) != 1 || b.ready[0] != nil {
		t.Errorf("the broker started with %v", b.ready)
	}
	c.checkAllRecords(p)
}
