package health

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestRecoveryIsSuggestedOnlyForLostReplicas(t *testing.T) {
	type response = protocol.DescribeClusterResponse
	for name, c := range map[string]struct {
		change  func(*response)
		want    string
		recover bool
	}{
		"election": {func(*response) {}, "2 partitions without a leader", false},
		"down":     {func(r *response) { r.Nodes[1].Alive = false }, "is down", true},
		"damaged":  {func(r *response) { r.Nodes[1].Problems = []string{"t/0" + quarantinedMark} }, "quarantined", true},
		"cut off, and another down": {func(r *response) {
			r.Leaderless, r.CutOff, r.CatalogCutOff, r.Nodes[1].CutOff, r.Nodes[2].Alive = 0, 3, true, true, false
		}, "0 offline, 3 behind a broken link", false},
	} {
		r := &response{Self: 1, Leaderless: 3, Nodes: []protocol.ClusterNode{
			{Node: 1, Alive: true}, {Node: 2, Alive: true}, {Node: 3, Alive: true},
		}}
		c.change(r)
		var out strings.Builder
		h := Assess(r)
		err := h.Print(&out, 10)
		has := func(text string) bool { return strings.Contains(out.String(), text) }
		if err != nil || h.Healthy || !has(c.want) ||
			has("cluster recover") != c.recover || has("partition recover") != c.recover {
			t.Errorf("%s: %v\n%s", name, err, &out)
		}
	}
}
