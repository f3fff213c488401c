package actors

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// newOldCluster returns three stopped brokers of this version. The first founds a catalog at an old level.
func newOldCluster(t *testing.T) *testCluster {
	c := newStoppedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	c.configure = func(_ *testBroker, o *Options) { o.Level = catalog.Tiering }
	return c
}

// wantGated checks that a broker has an old catalog, uses none of it, and says why.
func (b *testBroker) wantGated(why string) {
	t := b.cluster.t
	t.Helper()
	if stored := b.node.routing.latest.Load(); stored == nil || stored.Level != catalog.Tiering {
		t.Fatalf("broker %d has the catalog %+v", b.id, stored)
	}
	if b.node.Router().Catalog().Cluster != 0 || slices.Contains(b.ready, nil) {
		t.Errorf("broker %d serves at an old level", b.id)
	}
	if problems := strings.Join(b.node.Problems(), "\n"); !strings.Contains(problems, why) {
		t.Errorf("broker %d does not say %q: %s", b.id, why, problems)
	}
}

func (c *testCluster) awaitMinLevel(brokers ...*testBroker) {
	c.t.Helper()
	c.until("started", func() bool {
		return !slices.ContainsFunc(brokers, func(b *testBroker) bool { return len(b.ready) == 0 })
	})
	for _, b := range brokers {
		if l := b.node.Router().Catalog().Level; b.ready[0] != nil || l < catalog.MinLevel {
			c.t.Errorf("broker %d has started at level %d: %v", b.id, l, b.ready[0])
		}
	}
}

func TestOldCatalogIsRaisedBeforeTheStartCompletes(t *testing.T) {
	for _, level := range []id.Level{catalog.FirstLevel, catalog.MinLevel - 1} {
		c := newOldCluster(t)
		c.configure = func(_ *testBroker, o *Options) { o.Level = level }
		for _, b := range c.brokers {
			b.start()
		}
		c.awaitMinLevel(c.brokers...)
	}
}

func TestMinLevelWaitsForOldBrokersOnlyWhileTheyRun(t *testing.T) {
	c := newOldCluster(t)
	old := c.brokers[2]
	old.program = catalog.Tiering
	for _, b := range slices.Backward(c.brokers) {
		b.start()
	}
	c.pass(time.Minute)
	for _, b := range c.brokers[:2] {
		b.wantGated("0000000000000003 (broker-3:1), which runs an older version")
		if b.node.AwaitsMajority() {
			t.Errorf("broker %d asks for more brokers", b.id)
		}
	}
	old.kill()
	c.awaitMinLevel(c.brokers[:2]...)
}

func TestHeldOldLevelEndsTheStart(t *testing.T) {
	c := newOldCluster(t)
	holder := c.brokers[1]
	holder.holds = true
	for _, b := range slices.Backward(c.brokers) {
		b.start()
	}
	c.pass(heldWait + time.Second)
	if len(holder.ready) != 1 || !errors.Is(holder.ready[0], ErrHeldLevel) {
		t.Fatalf("the start of the broker that holds the level: %v", holder.ready)
	}
	holder.kill()
	c.pass(time.Minute)
	c.brokers[0].wantGated("0000000000000002 (broker-2:1), which has cluster.hold_feature_level=true")
	holder.holds = false
	holder.start()
	c.awaitMinLevel(c.brokers...)
}

func TestFailedRaiseIsProposedAgain(t *testing.T) {
	c := newOldCluster(t)
	founder, old := c.brokers[0], c.brokers[2]
	old.program = catalog.Tiering
	old.start()
	founder.start()
	c.pass(time.Second)
	log, failed := founder.disk.replicas[catalog.FirstReplica], false
	log.onAppend = func() error {
		log.onAppend, failed = nil, true
		return errors.New("the disk fails once")
	}
	old.kill()
	if c.awaitMinLevel(founder); !failed {
		t.Error("the raise did not fail")
	}
}
