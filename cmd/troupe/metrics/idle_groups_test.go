package metrics

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"troupe/partitions"
)

func TestNextGroupToExpireIsNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		byCount, byBytes string
		used             int64
		want             []string
	}{
		{"a", "b", 7, nil},
		{"a", "a", 8, []string{"a"}},
		{"a", "\xff", 8, []string{otherLabel, "a"}},
	} {
		registry := prometheus.NewRegistry()
		registry.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) {
			collectIdleGroups(to, []partitions.LimitUsage{
				{Limit: partitions.LimitGroupBytes, Group: "large", Used: 9, Max: 10},
				{Limit: partitions.LimitIdleGroups, Group: c.byCount, Used: c.used, Max: 10},
				{Limit: partitions.LimitIdleGroupBytes, Group: c.byBytes, Used: c.used, Max: 10},
			})
		}))
		families, err := registry.Gather()
		var got []string
		for _, f := range families {
			for _, m := range f.GetMetric() {
				got = append(got, m.GetLabel()[0].GetValue())
			}
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
