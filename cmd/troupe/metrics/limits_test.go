package metrics

import (
	"testing"

	"troupe/membership"
	"troupe/partitions/id"
)

func TestLimitGauges(t *testing.T) {
	t.Parallel()
	m := New("test", 3)
	m.ExportLimits(7, 9)
	node := running(t, m)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	orders := id.Partition{Topic: create(t, node, "orders", 2).ID}
	commit(t, node, "billing", orders, 0)
	commit(t, node, "billing", orders, 0) // the turn that created the group has ended by now
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, metric := range f.GetMetric() {
			if labels := metric.GetLabel(); len(labels) == 1 {
				got[f.GetName()+" "+labels[0].GetValue()] = metric.GetGauge().GetValue()
			}
		}
	}
	for name, want := range map[string]float64{
		"used groups": 1, "max groups": 5000, "used partitions": 2, "max partitions": 9, "max producers": 10_000,
	} {
		if value := got["troupe_partitions_limit_"+name]; value != want {
			t.Errorf("%s = %v, want %v", name, value, want)
		}
	}
}
