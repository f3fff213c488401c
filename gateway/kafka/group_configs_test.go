package kafka

import (
	"slices"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

func TestGroupSynonymsExist(t *testing.T) {
	for _, c := range groupConfigs(catalog.NewStateMachine().State(), "g") {
		if strings.HasPrefix(c.Name, "streams.") {
			continue // only Kafka has these broker settings
		}
		want := catalog.GroupDefaultPrefix + c.Name
		if !slices.ContainsFunc(catalog.ScopeCluster.Settings(), func(s catalog.Setting) bool { return s.Name == want }) {
			want = c.Name
		}
		if got := c.sources[0].Name; got != want {
			t.Errorf("the default of %s is listed as %s, want %s", c.Name, got, want)
		}
	}
}
