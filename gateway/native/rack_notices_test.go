package native

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestRackNotices(t *testing.T) {
	for name, c := range map[string]struct {
		racks       string // a letter for each broker; the first ones have the replicas
		replicas    int
		off, pinned bool
		down, to    id.Node // to replaces the first broker in a running move
		want        string
	}{
		"spread":            {racks: "abca", replicas: 3},
		"two racks":         {racks: "aabb", replicas: 3},
		"one replica":       {racks: "abc", replicas: 1},
		"third rack down":   {racks: "aabc", replicas: 3, down: 4},
		"five, spread":      {racks: "aabbca", replicas: 5},
		"five, small racks": {racks: "aaabc", replicas: 5},
		"five":              {racks: "aaabcc", replicas: 5, want: `losing rack "a" would stop writes to 1 partition,`},
		"half of four":      {racks: "abbcd", replicas: 4, want: `rack "b"`},
		"balancing":         {racks: "aabc", replicas: 3, want: "automatically"},
		"balancing off":     {racks: "aabc", replicas: 3, off: true, want: "`troupe cluster rebalance`"},
		"pinned":            {racks: "aabc", replicas: 3, pinned: true, want: "`troupe cluster assign orders/0 "},
		"moving":            {racks: "aabc", replicas: 3, to: 4, want: "running reassignments"},
	} {
		state, view := newFakeBroker(t, topic("orders", 1)).Catalog(), partitions.ClusterView{}
		state.Nodes = map[id.Node]*catalog.Node{}
		a := catalog.Assignment{Pinned: c.pinned}
		for i, rack := range c.racks {
			n := id.Node(i + 1)
			state.Nodes[n] = &catalog.Node{State: catalog.Active, Rack: string(rack)}
			view.Nodes = append(view.Nodes, partitions.NodeView{Node: n, Alive: n != c.down})
			if i < c.replicas {
				a.Replicas = append(a.Replicas, partitions.Placed{Node: n, Replica: id.Replica(n)})
			}
		}
		if c.to != 0 {
			a.Leaving, a.Fresh, a.Version = a.Replicas[:1:1], 9, 9
			a.Replicas = append(a.Replicas[1:], partitions.Placed{Node: c.to, Replica: 9})
		}
		if c.off {
			state.ClusterSettings = map[string]string{catalog.AutoBalanceEnable: "false"}
		}
		state.Topics.At(catalog.FirstUserTopic).Partitions[0] = a
		if got := strings.Join(rackNotices(state, view), "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
