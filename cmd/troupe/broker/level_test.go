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
	now, released, holding := membership.Member{Level: catalog.NewestLevel}, membership.Member{Level: catalog.MinLevel}, membership.Member{Level: catalog.NewestLevel, HoldsLevel: true}
	for name, test := range map[string]struct {
		expect   int
		hold     bool
		founders []membership.Member
		want     id.Level
	}{
		"alone":                {want: catalog.NewestLevel},
		"alone, held":          {hold: true, want: catalog.MinLevel},
		"three alike":          {expect: 3, founders: []membership.Member{now, now, now}, want: catalog.NewestLevel},
		"one is older":         {expect: 3, founders: []membership.Member{now, released, now}, want: catalog.MinLevel},
		"one does not tell":    {expect: 3, founders: []membership.Member{now, {}, now}, want: catalog.MinLevel},
		"one holds it":         {expect: 3, founders: []membership.Member{now, now, holding}, want: catalog.MinLevel},
		"begun before a crash": {expect: 3, want: catalog.MinLevel},
	} {
		b := &service{founders: test.founders}
		b.config.Cluster.Expect, b.config.Cluster.HoldFeatureLevel = test.expect, test.hold
		if got := b.firstLevel(); got != test.want {
			t.Errorf("%s: level %d, want %d", name, got, test.want)
		}
	}
}

func TestPeersWithAnOlderProtocolAreRefused(t *testing.T) {
	view := membership.NewView(1, []membership.Member{
		{Node: 1}, {Node: 2, Level: catalog.StreamsGroups}, {Node: 3, Level: catalog.SafeDefaults, HoldsLevel: true},
	})
	for node, refused := range map[id.Node]bool{1: true, 2: true, 3: false, 4: false} {
		if err := checkVersion(view, node); (err != nil) != refused {
			t.Errorf("broker %v: %v", node, err)
		}
	}
}
