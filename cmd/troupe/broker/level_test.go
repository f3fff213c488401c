package broker

import (
	"testing"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A cluster starts at the highest level that all its founders support, so that users and groups
// work immediately.
func TestFirstLevel(t *testing.T) {
	now, released, holding := membership.Member{Level: catalog.NewestLevel}, membership.Member{Level: 2}, membership.Member{Level: catalog.NewestLevel, HoldsLevel: true}
	for name, test := range map[string]struct {
		expect   int
		hold     bool
		founders []membership.Member
		want     id.Level
	}{
		"alone":                {want: catalog.NewestLevel},
		"alone, held":          {hold: true, want: catalog.FirstLevel},
		"three alike":          {expect: 3, founders: []membership.Member{now, now, now}, want: catalog.NewestLevel},
		"one is older":         {expect: 3, founders: []membership.Member{now, released, now}, want: 2},
		"one does not tell":    {expect: 3, founders: []membership.Member{now, {}, now}, want: catalog.FirstLevel},
		"one holds it":         {expect: 3, founders: []membership.Member{now, now, holding}, want: catalog.FirstLevel},
		"begun before a crash": {expect: 3, want: catalog.FirstLevel},
	} {
		b := &service{founders: test.founders}
		b.config.Cluster.Expect, b.config.Cluster.HoldFeatureLevel = test.expect, test.hold
		if got := b.firstLevel(); got != test.want {
			t.Errorf("%s: level %d, want %d", name, got, test.want)
		}
	}
}
