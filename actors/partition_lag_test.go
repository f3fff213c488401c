package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A leader's broker reports an unresponsive follower long before gossip marks it down, and a
// lagging one until it has caught up.
func TestBrokersTellWhoIsNotLevel(t *testing.T) {
	c := newCluster(t, 3, Limits{CatchUpBytes: 1})
	c.create(c.brokers[0], "orders", 2, c.brokers...)
	p := id.Partition{Topic: c.brokers[0].node.Router().Catalog().Topic("orders").ID}
	c.pass(5 * time.Second) // until leaders are spread
	leader := c.leader(p)
	var follower, third *testBroker
	for _, b := range c.brokers {
		switch {
		case b == leader:
		case follower == nil:
			follower = b
		default:
			third = b
		}
	}
	reports := func(text string) func() bool {
		return func() bool { return strings.Contains(strings.Join(third.seen(leader.id).Problems, "\n"), text) }
	}
	if all := leader.node.Problems(); len(all) > 0 {
		t.Errorf("while all are level: %q", all)
	}
	c.split(follower, leader, true)
	c.split(follower, third, true)
	c.until("who does not answer", reports("broker "+follower.id.String()+" does not answer requests for "))
	for range 4 {
		leader.produce(p, strings.Repeat("x", 600<<10))
	}
	c.pass(10 * time.Second) // the pace follows what is written
	leader.produce(p, "y")
	c.pass(100 * time.Millisecond)
	c.split(follower, leader, false)
	c.split(follower, third, false)
	c.until("who is behind", func() bool {
		leader.produce(p, "y")
		c.pass(50 * time.Millisecond)
		if len(third.seen(leader.id).Problems) == 0 {
			t.Error("between away and behind all seems well: who waits for that would go on")
		}
		return reports("broker " + follower.id.String() + " is catching up on 1 partition that this broker leads")()
	})
	c.until("that it is level", func() bool { return len(third.seen(leader.id).Problems) == 0 })
	if all := leader.node.Problems(); len(all) > 0 {
		t.Errorf("when all are level again: %q", all)
	}
}

// A follower that gossip marks down is not also reported as unresponsive, and a former leader
// reports nothing.
func TestWhoIsNotLevelIsToldOnce(t *testing.T) {
	b := newRoutingTable()
	a := &address{partition: id.Partition{Topic: 16}}
	a.leads.Store(4)
	a.lags.Store(&[]lag{{node: 3, inactive: true}, {node: 2}})
	var r tableEdits
	r.set(a.partition, a)
	r.set(id.Partition{Topic: 16, Number: 1}, &address{partition: id.Partition{Topic: 16, Number: 1}})
	b.published.Store(newRoutingView(catalog.NewStateMachine().State(), r.publish()))
	neverResponds := func(id.Node) bool { return false }
	up, gone := func(id.Node) bool { return false }, func(id.Node) bool { return true }
	if got := b.lags(up, neverResponds); len(got) != 2 || !strings.HasPrefix(got[0], "broker 0000000000000002 is catching up") || !strings.HasPrefix(got[1], "broker 0000000000000003 does not") {
		t.Errorf("while both live: %q", got)
	}
	if got := b.lags(gone, neverResponds); len(got) != 1 || !strings.Contains(got[0], "is catching up on 1 partition") {
		t.Errorf("while both are down: %q", got)
	}
	if got := b.lags(up, gone); len(got) != 2 || !strings.HasPrefix(got[1], "broker 0000000000000003 is up but not yet replicating 1 partition") {
		t.Errorf("when the one that was away has just come back: %q", got)
	}
	a.leads.Store(0)
	if got := b.lags(up, neverResponds); len(got) != 0 {
		t.Errorf("where another leads: %q", got)
	}
}
