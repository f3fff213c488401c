package broker

import (
	"strings"
	"testing"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestFallbackIsTheLowestPodThatServes(t *testing.T) {
	const no, can, ready = partitions.Unready, partitions.ReadyAsFallback, partitions.FullyReady
	pod := func(host string) *catalog.Node { return &catalog.Node{Kafka: catalog.Listener{Host: host}} }
	state := &catalog.State{Nodes: map[id.Node]*catalog.Node{1: pod("t-10.svc"), 2: pod("t-2.svc"), 3: pod("t-0.svc")}}
	for readiness, want := range map[[3]partitions.Readiness]id.Node{
		{can, can, can}: 3, {can, can, no}: 2, {can, no, no}: 1, {ready, can, can}: 0,
	} {
		var view partitions.ClusterView
		for i, r := range readiness {
			n := partitions.NodeView{Node: id.Node(i + 1), Alive: true, Startup: partitions.Startup{Readiness: r}}
			view.Nodes = append(view.Nodes, n)
		}
		for _, n := range view.Nodes {
			view.Self = n.Node
			if got := isFallback(state, view); n.Startup.Readiness == can && got != (n.Node == want) {
				t.Errorf("%v: broker %d is the fallback: %t", readiness, n.Node, got)
			}
		}
	}
}

func TestOnlyOrderedStartupPassesWithoutCluster(t *testing.T) {
	s := &httpServer{}
	s.expect(func() string { return "waiting for other brokers" })
	for purpose, want := range map[string]int{"": 0, "routing": 0, "clients": 1, "restart": 1, "kubernetes": 1} {
		if got := s.reasonsFor(purpose); len(got) != want {
			t.Errorf("for=%s: %q", purpose, got)
		}
	}
}

// Right after its start, a broker has not yet noticed that the others send nothing.
func TestBrokersOfAnEarlierReleaseAreNeverReached(t *testing.T) {
	const older, current = catalog.StreamsGroups, catalog.NewestLevel
	state := &catalog.State{Nodes: map[id.Node]*catalog.Node{1: {}, 2: {}, 3: {}}}
	for levels, isolated := range map[[3]id.Level]bool{
		{current, older, older}: true, {current, current, older}: false, {current, current, current}: false,
	} {
		var view partitions.ClusterView
		var members []membership.Member
		for i, level := range levels {
			view.Nodes = append(view.Nodes, partitions.NodeView{Node: id.Node(i + 1), Alive: true})
			members = append(members, membership.Member{Node: id.Node(i + 1), Alive: true, Level: level})
		}
		gossip := membership.NewView(1, members)
		if why := isolatedReason(state, view, gossip, 3); (why != "") != isolated {
			t.Errorf("%v: %q", levels, why)
		}
		if why := openingReason(gossip); strings.Contains(why, "UPGRADING.md") != (levels[2] == older) {
			t.Errorf("%v: %q", levels, why)
		}
	}
}
