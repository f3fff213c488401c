package actors

import (
	"testing"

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
