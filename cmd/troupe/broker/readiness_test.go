package broker

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestPeerHasSpace(t *testing.T) {
	state := &catalog.State{Nodes: map[id.Node]*catalog.Node{
		1: {State: catalog.Active}, 2: {State: catalog.Active}, 3: {State: catalog.Gone},
	}}
	free := func(bytes int64) *partitions.Usage { return &partitions.Usage{DiskFree: bytes, DiskReserve: 100} }
	for name, n := range map[string]partitions.NodeView{
		"space":          {Node: 2, Usage: free(200)},
		"full":           {Node: 2, Usage: free(50)},
		"may be full":    {Node: 2, Usage: free(105)},
		"down":           {Node: 2},
		"this broker":    {Node: 1, Usage: free(200)},
		"decommissioned": {Node: 3, Usage: free(200)},
		"unregistered":   {Node: 4, Usage: free(200)},
	} {
		view := partitions.ClusterView{Self: 1, Nodes: []partitions.NodeView{n}}
		if got := peerHasSpace(view, state); got != (name == "space") {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
