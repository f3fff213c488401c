package broker

import (
	"testing"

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
