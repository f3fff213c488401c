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

// Place chooses nodes for new partitions of a topic, numbered from first on. It prefers brokers that are here and have room, then those that
// are here, then all that gossip has alive: a topic with a majority of its replicas is better than none. Replicas are those of each
// partition; 0: as many as the cluster is large enough for. It returns catalog.ErrTooFewNodes where gossip knows of fewer brokers that take
// replicas than that.
func (in *Input) Place(name id.Topic, topic id.TopicID, first, more int32, replicas int) ([][]id.Node, error) {
	sites := in.sites(in.alive)
	brokers := taking(sites)
	if replicas == 0 {
		replicas = catalog.ReplicasUnset(brokers)
	}
	if replicas > brokers {
		return nil, fmt.Errorf("topic %q: replication factor %d is larger than the number of available brokers (%d); "+
			"start more brokers, or lower the replication factor: %w",
			name, replicas, brokers, catalog.ErrTooFewNodes)
	}
	for _, fit := range []func(id.Node) bool{in.here, func(n id.Node) bool { return in.here(n) && !in.full(n) }} {
		if better := in.sites(fit); replicas <= taking(better) {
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

// load is what a node holds already.
func (in *Input) load(n id.Node) membership.Load {
	held := in.State.Held(n)
	return membership.Load{Replicas: held.Replicas, Leaders: held.Leaders}
}
