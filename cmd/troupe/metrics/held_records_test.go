package metrics

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/partitions/catalog"
	"troupe/partitions/replica"
)

func TestHeldRecordsAreExportedByQueue(t *testing.T) {
	t.Parallel()
	node := running(t, New("test", 3))
	jobs, dead := create(t, node, "jobs", 1).ID, create(t, node, "dead", 1).ID
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
		collectHeldRecords(to, []actors.HeldRecords{
			{Topic: jobs, Hold: replica.Hold{Name: "mail", Records: 7, Bytes: 9}, MaxBytes: 9},
			{Topic: dead, Hold: replica.Hold{Name: catalog.RedrivePrefix + "mail", Records: 2, Bytes: 8}, MaxBytes: 9},
			{Topic: dead, Hold: replica.Hold{Name: "mail", Records: 1, Bytes: 4}, MaxBytes: 9},
			{Topic: jobs, Hold: replica.Hold{Name: "\xff"}},
			{Topic: dead + 1, Hold: replica.Hold{Name: "deleted"}},
		}, node.Router().Catalog())
	}))
	families, err := registry.Gather()
	var got []string
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := m.GetLabel()
			got = append(got, fmt.Sprint(f.GetName(), " ", labels[0].GetValue(), " ", labels[1].GetValue(), " ", m.GetGauge().GetValue()))
		}
	}
	want := []string{
		keptName + " mail dead 2", keptName + " mail jobs 7", refusedName + " mail dead 0", refusedName + " mail jobs 1",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
