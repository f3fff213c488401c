package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/tools/health"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestRefusalsLastUntilTheBrokerReturns(t *testing.T) {
	var r refusals
	now, up := time.Unix(1, 0), map[id.Node]bool{1: true, 2: true}
	nodes := map[id.Node]*catalog.Node{1: {}, 2: {}, 3: {}}
	view := membership.NewView(1, []membership.Member{{Node: 1, Gossip: "a:1"}, {Node: 2, Gossip: "b:1"}})
	expect := func(when string, want ...string) {
		t.Helper()
		r.review(nodes, view, func(n id.Node) bool { return up[n] }, []string{"c:1"}, now)
		if got := r.problems(); !slices.Equal(got, want) {
			t.Fatalf("%s: got %q, want %q", when, got, want)
		}
	}
	r.noteForeign(membership.Member{Gossip: "elsewhere:1", Cluster: 9})
	r.note(7, outdatedCause, now)
	expect("strangers")

	r.noteForeign(membership.Member{Gossip: "b:1", Cluster: 9})
	expect("the old link is still up")
	up[2], now = false, now.Add(time.Hour)
	expect("it has ended", health.RefusalProblem(2, secondClusterCause("b:1", 9)))
	r.linked(2)
	expect("back, and stopped again")

	r.note(2, outdatedCause, now)
	up[2], now = true, now.Add(2*refusalGrace)
	expect("a copy beside the original")
	up[2] = false
	expect("the original stops later")

	r.noteForeign(membership.Member{Gossip: "c:1", Cluster: 9})
	expect("unknown to gossip", health.RefusalProblem(3, secondClusterCause("c:1", 9)))
	newest := refusalCause(1, remote.Refusal{Cause: remote.SelfOutdated})
	r.note(3, newest, now)
	r.note(3, outdatedCause, now)
	expect("each refuses the other", health.RefusalProblem(3, newest))
	nodes[3].State = catalog.Gone
	expect("decommissioned")
}

func TestRefusalsNeverAdviseDecommissioning(t *testing.T) {
	for cause := remote.PeerOutdated; cause <= remote.PeerForeign; cause++ {
		if text := refusalCause(1, remote.Refusal{Cause: cause}); strings.Contains(text, "decommission") {
			t.Error(text)
		}
	}
}
