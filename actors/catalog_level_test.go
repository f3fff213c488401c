package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// upgrade restarts a broker as a version that supports another feature level.
func (b *testBroker) upgrade(program id.Level) {
	b.kill()
	b.program = program
	b.start()
}

func (b *testBroker) level() id.Level { return b.node.Router().Catalog().Level }

// Brokers of an earlier release are upgraded one by one, and the feature level rises only after the
// last. A broker that is then downgraded stops with a clear message, and serves its data again once
// it is upgraded.
func TestLevelRisesWithTheLastBroker(t *testing.T) {
	first, newest := catalog.MinLevel, catalog.NewestLevel
	c := newMixedCluster(t, Limits{}, first, first, first)
	topic := c.create(c.brokers[0], "orders", 1, c.brokers...)
	for _, b := range c.brokers {
		c.pass(time.Minute)
		for _, other := range c.brokers {
			if l := other.level(); l != first {
				t.Fatalf("before broker %d is upgraded broker %d is at level %d", b.id, other.id, l)
			}
		}
		b.upgrade(newest)
		c.until("upgraded", func() bool { return len(b.ready) == 1 && b.produce(at(topic, 0), "x").Err == nil })
	}
	if v := c.brokers[0].node.Cluster(); v.NextLevel != first+1 || len(v.Behind) != 0 {
		t.Errorf("next is %d, held back by %q", v.NextLevel, v.Behind)
	}
	c.until("that it rises", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool { return b.level() != newest })
	})

	b := c.brokers[2]
	b.upgrade(first)
	c.until("that it is newer", func() bool {
		return slices.ContainsFunc(b.node.Problems(), func(p string) bool { return strings.Contains(p, partitions.ErrNewer.Error()) })
	})
	if a := c.brokers[0].produce(at(topic, 0), "y"); a.Err != nil {
		t.Errorf("the others: %v", a.Err)
	}
	c.until("that the others tell so", func() bool {
		nodes := c.brokers[0].node.Cluster().Nodes
		return slices.ContainsFunc(nodes[2].Problems, func(p string) bool { return strings.Contains(p, "runs an older version") })
	})
	b.upgrade(newest)
	c.until("that it serves again", func() bool {
		return len(b.ready) == 1 && b.ready[0] == nil && b.level() == newest && len(b.node.Problems()) == 0
	})
}

// One broker with cluster.hold_feature_level keeps the whole cluster at its level, and the status
// names it.
func TestLevelIsHeld(t *testing.T) {
	newest := catalog.NewestLevel
	c := newMixedCluster(t, Limits{}, newest, newest)
	holder := c.brokers[1]
	holder.holds = true
	c.pass(time.Minute)
	v := c.brokers[0].node.Cluster()
	if c.brokers[0].level() != catalog.MinLevel || v.NextLevel != catalog.MinLevel+1 || len(v.Behind) != 1 ||
		!strings.Contains(v.Behind[0], "0000000000000002 (broker-2:1), which has cluster.hold_feature_level=true") {
		t.Fatalf("at level %d, next is %d, held back by %q", c.brokers[0].level(), v.NextLevel, v.Behind)
	}
	holder.holds = false
	c.until("that it rises", func() bool { return holder.level() == newest })
	holder.holds = true // too late: it stays a member of the cluster
	c.until("that the catalog knows what it holds", func() bool { return holder.node.Router().Catalog().Nodes[holder.id].Level == newest })
	if p := holder.node.Problems(); len(p) > 0 {
		t.Errorf("problems %q", p)
	}
}

// planned makes the catalog actor propose a step that was planned earlier.
type planned struct{ planner.Step }

func (p planned) begin(c *catalogActor) { planProposal(p).propose(c.controller) }

func (planned) reject(error) {}

// A level that was planned on one catalog state is not applied to another, because a broker that
// does not support it may have been enlisted in between.
func TestLevelIsRaisedOnWhatWasSeen(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.MinLevel)
	leader, earlier := c.brokers[0], c.brokers[1]
	leader.node.Router().submitToCatalog(planned{planner.Step{Command: catalog.Enlist{Node: 9, Level: catalog.MinLevel}, Why: "it comes first"}})
	leader.node.Router().submitToCatalog(planned{planner.Step{Command: catalog.Raise{Level: catalog.NewestLevel}, Why: "every broker knew it"}})
	c.until("enlisted", func() bool { return earlier.node.Router().Catalog().Nodes[9] != nil })
	c.pass(time.Second)
	if p := earlier.node.Problems(); leader.level() != catalog.MinLevel || len(p) > 0 {
		t.Errorf("at level %d, problems of the earlier program: %q", leader.level(), p)
	}
}
