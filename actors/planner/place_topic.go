package planner

import (
	"fmt"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// PlaceTopic chooses nodes for a new topic's partitions.
func (in *Input) PlaceTopic(c catalog.CreateTopic) ([][]id.Node, error) {
	return in.Place(c.Name, in.State.NextTopic, 0, c.Partitions, c.Replicas())
}

// Place chooses nodes for more new partitions of a topic, numbered from first. It prefers brokers
// that are available and not full, then all available ones, then all that gossip shows alive,
// because a topic with a majority of its replicas is better than none.
//
// replicas is the replication factor, or 0 for the default for the cluster's size. Place returns
// catalog.ErrTooFewNodes if gossip shows fewer brokers that accept replicas.
func (in *Input) Place(name id.Topic, topic id.TopicID, first, more int32, replicas int) ([][]id.Node, error) {
	sites := in.sites(in.alive)
	brokers := countNotDraining(sites)
	if replicas == 0 {
		replicas = catalog.ReplicasUnset(brokers)
	}
	if replicas > brokers {
		return nil, fmt.Errorf("topic %q: replication factor %d is larger than the number of available brokers (%d); "+
			"start more brokers, or lower the replication factor: %w",
			name, replicas, brokers, catalog.ErrTooFewNodes)
	}
	for _, fit := range []func(id.Node) bool{in.available, func(n id.Node) bool { return in.available(n) && !in.full(n) }} {
		if better := in.sites(fit); replicas <= countNotDraining(better) {
			sites = better
		}
	}
	for i := range sites {
		sites[i].Full = false
	}
	fresh := make([]membership.Assignment, more)
	for n := range fresh {
		fresh[n] = membership.Assignment{Partition: id.Partition{Topic: topic, Number: first + int32(n)}, Replicas: replicas}
	}
	out := make([][]id.Node, more)
	for i, a := range membership.Extend(sites, in.load, fresh) { // in the order of partitions, as given
		out[i] = a.Nodes
	}
	return out, nil
}

// load returns what a node already holds.
func (in *Input) load(n id.Node) membership.Load {
	held := in.State.Held(n)
	return membership.Load{Replicas: held.Replicas, Leaders: held.Leaders}
}
