package actors

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestLinkIsCongestedAfterBulkTraffic(t *testing.T) {
	p := &peer{}
	s := &shared{peers: &peers{}}
	s.peers.known.Store(&known{byNode: map[id.Node]*peer{7: p}})
	p.up.Store(true)
	pass := func(bytes int64, ticks int) bool {
		for range ticks {
			p.load.bytes.Add(bytes)
			p.load.tick()
		}
		return s.congested(7)
	}
	if pass(congestedBytes-1, 2*congestedTicks) || !pass(congestedBytes, 1) || !pass(0, congestedTicks-1) || pass(0, 1) {
		t.Error("congestion does not follow the traffic")
	}
	p.up.Store(false)
	if pass(congestedBytes, 1) {
		t.Error("a link that is down counts as congested")
	}
}

func TestLeaderAllowsForTheMeasuredRoundTrip(t *testing.T) {
	c := newCluster(t, 3, Limits{NoSleep: true})
	p := id.Partition{Topic: c.create(c.brokers[0], "orders", 1, c.brokers...).ID}
	c.delay = 300 * time.Millisecond
	c.pass(20 * time.Second)
	leader := c.leader(p)
	c.lose = func(id.Node, id.Node, []byte) bool { return true }
	if c.pass(c.delay + 1500*time.Millisecond); !leader.node.router.find(p).leading() {
		t.Error("the leader stepped down during a short stall")
	}
	if c.pass(1500 * time.Millisecond); leader.node.router.find(p).leading() {
		t.Error("the leader did not step down without a quorum")
	}
}
