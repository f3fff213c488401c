package planner

import (
	"fmt"
	"slices"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// PlaceTopic chooses nodes for a new topic's partitions.
func (in *Input) PlaceTopic(c catalog.CreateTopic) ([][]id.Node, error) {
	return in.Place(c.Name, in.State.NextTopic, 0, c.Partitions, c.Replicas())
}

// Place chooses nodes for more new partitions of a topic, numbered from first. replicas is the
// replication factor, or 0 for the default. Brokers that are down get replicas only if the others are
// too few, and are then not the preferred leaders.
//
// Errors: those of catalog.State.ReplicationFactor, and partitions.ErrNotReady if the partitions could
// not elect leaders now.
func (in *Input) Place(name id.Topic, topic id.TopicID, first, more int32, replicas int) ([][]id.Node, error) {
	replicas, err := in.State.ReplicationFactor(replicas)
	if err != nil {
		return nil, fmt.Errorf("topic %q: %w", name, err)
	}
	if up := countNotDraining(in.sites(in.alive)); 2*up <= replicas {
		return nil, fmt.Errorf("topic %q: too few brokers are up (%d) for a majority of its replicas (%d); "+
			"start the brokers that are down: %w", name, up, replicas, partitions.ErrNotReady)
	}
	sites := in.candidates(replicas)
	for i := range sites {
		sites[i].Full, sites[i].Down = false, !in.available(sites[i].Node)
	}
	var all []membership.Assignment
	for n := range first + more {
		one := membership.Assignment{Partition: id.Partition{Topic: topic, Number: n}, Replicas: replicas}
		if n < first {
			a, _ := in.State.Assignment(one.Partition)
			one.Nodes, one.Replicas, one.Busy = nodesOf(a.Replicas), len(a.Replicas), true
		}
		all = append(all, one)
	}
	out := make([][]id.Node, more)
	for i, a := range membership.Extend(sites, in.load, all)[first:] { // in the order of partitions, as given
		out[i] = a.Nodes
	}
	return out, nil
}

// candidates returns the brokers to choose from: those that are available and not full, or else all
// available ones. If these are too few, it adds only as many others as are needed, first those that
// gossip shows alive, so that every partition has a replica on each available broker.
func (in *Input) candidates(replicas int) []membership.Site {
	roomy := in.sites(func(n id.Node) bool { return in.available(n) && !in.full(n) })
	if countNotDraining(roomy) >= replicas {
		return roomy
	}
	var chosen, unlinked, down []id.Node
	for _, n := range in.State.NodeIDs() {
		switch {
		case in.State.Nodes[n].State != catalog.Active:
		case in.available(n):
			chosen = append(chosen, n)
		case in.alive(n):
			unlinked = append(unlinked, n)
		default:
			down = append(down, n)
		}
	}
	chosen = slices.Concat(chosen, unlinked, down)[:max(len(chosen), replicas)]
	return in.sites(func(n id.Node) bool { return slices.Contains(chosen, n) })
}

// load returns what a node already holds.
func (in *Input) load(n id.Node) membership.Load {
	held := in.State.Held(n)
	return membership.Load{Replicas: held.Replicas, Leaders: held.Leaders}
}
