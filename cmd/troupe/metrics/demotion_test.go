package metrics

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestDemotionGauges(t *testing.T) {
	cluster := &protocol.DescribeClusterResponse{Self: 1, Nodes: []protocol.ClusterNode{
		{Node: 1, Demotions: []protocol.Demotion{{Cause: "link", Since: 9000}, {Cause: "slow", Since: 5000}}},
		{Node: 2, CutOff: true, Demotions: []protocol.Demotion{{Cause: "operator", Since: 1000}}},
	}}
	evidence := catalog.Slowness{RoundTrip: 4000, PeerRoundTrip: 3000, Write: 200_000, PeerWrite: 1000}
	state := &catalog.State{Nodes: map[id.Node]*catalog.Node{1: {Demotion: catalog.Demotion{Evidence: evidence}}}}
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		collectDemotion(to, cluster, state)
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][]float64{}
	for _, f := range families {
		for _, m := range f.Metric { // sorted by labels
			got[f.GetName()] = append(got[f.GetName()], m.Gauge.GetValue())
		}
	}
	want := map[string][]float64{
		"troupe_actors_broken_links":                    {1},
		"troupe_actors_demoted_since_timestamp_seconds": {0, 9, 0, 5},
		"troupe_actors_demotion_latency_seconds":        {0.004, 0.2, 0.003, 0.001},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
