package broker

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Broker 4 is new in a cluster whose catalog is on brokers 1, 2 and 3.
func TestNewMember(t *testing.T) {
	state := new(catalog.State)
	state.Topics = state.Topics.With(catalog.TopicID, &catalog.Topic{ID: catalog.TopicID, Partitions: []catalog.Assignment{
		{Replicas: []partitions.Placed{{Node: 1}, {Node: 2}, {Node: 3}}},
	}})
	up := func(n id.Node) partitions.NodeView { return partitions.NodeView{Node: n, Alive: true} }
	for name, c := range map[string]struct {
		view    []partitions.NodeView
		why     string
		decided bool
	}{
		"scale-up":                         {[]partitions.NodeView{up(1), up(2), up(3)}, "", true},
		"a broker stopped after reporting": {[]partitions.NodeView{up(1), up(2), {Node: 3}}, "", true},
		"a predecessor":                    {[]partitions.NodeView{up(1), up(2)}, "decommission 0000000000000003", false},
		"a predecessor that gossip lists":  {[]partitions.NodeView{up(1), up(2), {Node: 3, Alive: true, AgeMillis: -1}}, "connecting", false},
		"an outage":                        {[]partitions.NodeView{up(1)}, "", false},
		"a predecessor, then an outage":    {[]partitions.NodeView{up(1), {Node: 2}}, "", false},
	} {
		why, decided := new(newMember).waits(state, c.view)
		if !strings.Contains(why, c.why) || (why == "") != (c.why == "") || decided != c.decided {
			t.Errorf("%s: %q, decided %v", name, why, decided)
		}
	}
}
