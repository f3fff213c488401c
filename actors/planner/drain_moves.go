package planner

import (
	"cmp"
	"slices"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// drainMoves chooses other targets for replicas on draining or dead brokers, if placement would
// move them to brokers that are down. A drain does not wait for those. It spreads the replicas
// evenly over the available brokers, and balancing follows once all brokers are back.
type drainMoves struct {
	input   *Input
	dead    []id.Node
	targets []membership.Site // available, not draining and not full
	loads   map[id.Node]int   // replicas of each node, with those already chosen
}

func newDrainMoves(in *Input, dead []id.Node, current []membership.Assignment) *drainMoves {
	d := &drainMoves{input: in, dead: dead, loads: map[id.Node]int{}}
	d.targets = slices.DeleteFunc(in.sites(in.available), func(s membership.Site) bool { return s.Draining || s.Full })
	for _, a := range current {
		for _, n := range a.Nodes {
			d.loads[n]++
		}
	}
	return d
}

// replace returns nodes with a substitute for each draining or dead one. It returns nil if there is
// none to replace, or too few other brokers are available.
func (d *drainMoves) replace(nodes []id.Node) []id.Node {
	return d.replaceFunc(nodes, func(n id.Node) bool {
		node := d.input.State.Nodes[n]
		return slices.Contains(d.dead, n) || node != nil && node.State == catalog.Draining
	})
}

// replaceFunc is like replace, for the nodes that satisfy leaves.
func (d *drainMoves) replaceFunc(nodes []id.Node, leaves func(id.Node) bool) []id.Node {
	to := slices.Clone(nodes)
	for i, n := range nodes {
		if !leaves(n) {
			continue
		}
		free := slices.DeleteFunc(slices.Clone(d.targets), func(s membership.Site) bool { return slices.Contains(to, s.Node) })
		if len(free) == 0 {
			return nil
		}
		to[i] = slices.MinFunc(free, func(a, b membership.Site) int {
			return cmp.Or(cmp.Compare(d.inRack(to, i, a), d.inRack(to, i, b)), cmp.Compare(d.loads[a.Node], d.loads[b.Node]), cmp.Compare(a.Node, b.Node))
		}).Node
	}
	if slices.Equal(to, nodes) {
		return nil
	}
	for i, n := range nodes {
		d.loads[n]--
		d.loads[to[i]]++
	}
	return to
}

// inRack counts the other replicas of a partition in the rack of a site.
func (d *drainMoves) inRack(nodes []id.Node, except int, s membership.Site) (n int) {
	for i, other := range nodes {
		if node := d.input.State.Nodes[other]; i != except && node != nil && node.Rack == s.Rack {
			n++
		}
	}
	return n
}
