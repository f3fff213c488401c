package actors

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
)

// maxStrays limits how many replicas the message lists.
const maxStrays = 8

// unlistedReplicas returns the replicas on this disk that the catalog should know, but does not list here.
func (c *catalogActor) unlistedReplicas() map[id.Replica]id.Partition {
	held := c.seams.Disk.Held()
	for _, d := range c.state.Doomed {
		if d.Node == c.shared.node && d.Partition == held[d.Replica] {
			delete(held, d.Replica)
		}
	}
	maps.DeleteFunc(held, func(r id.Replica, p id.Partition) bool {
		a, _ := c.state.Assignment(p)
		return r >= c.state.NextReplica || c.erasing[r] ||
			slices.Contains(a.All(), partitions.Placed{Replica: r, Node: c.shared.node})
	})
	return held
}

// reportStrays reports local replicas that a recovered catalog does not list, because the commands
// that created them were lost with the catalog's majority. They are neither run nor deleted. There
// are none unless the catalog has been recovered.
func (c *catalogActor) reportStrays() {
	if c.epoch == 0 {
		return
	}
	held := c.unlistedReplicas()
	if len(held) == 0 {
		c.routing.strays.Store(nil)
		return
	}
	var names []string
	for _, r := range slices.Sorted(maps.Keys(held)) {
		if len(names) == maxStrays {
			names = append(names, fmt.Sprintf("%d more", len(held)-maxStrays))
			break
		}
		names = append(names, fmt.Sprintf("replica %d of %v", uint64(r), held[r]))
	}
	problem := fmt.Sprintf("this broker has replicas that the recovered catalog does not list (%s); the broker "+
		"keeps these replicas but does not serve them; inspect them with `troupe log dump`", strings.Join(names, ", "))
	if was := c.routing.strays.Swap(&problem); was == nil || *was != problem {
		c.log.Warn("replicas missing from the recovered catalog", "replicas", len(held), "problem", problem)
	}
}
