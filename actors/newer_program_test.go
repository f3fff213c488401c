package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// newerCommand returns a catalog record from a newer version.
func newerCommand() []byte { return testBatch(1, "\x01\xff and more") }

func proposeNewer(b *testBroker) {
	b.node.Router().Produce(catalog.Partition(), partitions.Produce{Batch: newerCommand(), Acks: partitions.AcksQuorum,
		ExpectEnd: partitions.NoExpectation}, func(partitions.ProduceAnswer) {})
}

// A broker that finds a newer version's record in its catalog stops applying the catalog, also
// after a restart, and reports why. Its partitions keep serving.
func TestCatalogOfANewerProgram(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	holder, other := c.brokers[0], c.brokers[1]
	topic := c.create(holder, "orders", 1, holder)
	before := holder.node.Router().Catalog().Version
	proposeNewer(holder)
	reports := func(b *testBroker) func() bool {
		return func() bool {
			return slices.ContainsFunc(b.node.Problems(), func(p string) bool { return strings.Contains(p, partitions.ErrNewer.Error()) })
		}
	}
	c.until("that it is newer", reports(holder))
	if v := holder.node.Router().Catalog().Version; v != before {
		t.Errorf("the catalog went from %d to %d", before, v)
	}
	if a := other.produce(at(topic, 0), "x"); a.Err != nil {
		t.Errorf("a partition: %v", a.Err)
	}
	holder.kill()
	holder.start()
	c.until("that it is newer, after a restart", reports(holder))
	c.pass(time.Minute)
	if v := holder.node.Router().Catalog().Version; v > before {
		t.Errorf("the catalog went from %d to %d after a restart", before, v)
	}
}

// A broker that follows the catalog from its leader does not skip a newer version's record either.
func TestTailOfANewerProgram(t *testing.T) {
	tailing := catalogFollower{machine: catalog.NewStateMachine()}
	if err := tailing.apply([][]byte{newerCommand()}); !errors.Is(err, partitions.ErrNewer) || tailing.machine.State().Version != 0 {
		t.Errorf("%v, at version %d", err, tailing.machine.State().Version)
	}
}

// A snapshot in a newer format also stops the catalog, because a retry would only fetch it again.
func TestSnapshotOfANewerProgram(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	b := c.brokers[1]
	c.until("that it tails the catalog", func() bool { return b.node.Router().Catalog().Cluster != 0 })
	b.node.shared.send(b.node.catalog, catalogState{snapshot: []byte{0xff, 1, 2, 3}})
	c.until("that it is newer", func() bool {
		return slices.ContainsFunc(b.node.Problems(), func(p string) bool { return strings.Contains(p, "upgrade this broker") })
	})
}
