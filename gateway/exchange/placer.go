package exchange

import (
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Placer is an optional interface of a Broker that can do a dry run of CreateTopic and AddPartitions.
// Its methods return the placements that the broker would propose. actors.Router implements it.
type Placer interface {
	PlaceTopic(*catalog.State, catalog.CreateTopic) ([][]id.Node, error)
	PlacePartitions(*catalog.State, catalog.AddPartitions) ([][]id.Node, error)
}

// PlacerOf returns the broker's Placer, or one that knows only the catalog.
func PlacerOf(b Broker) Placer {
	if p := optional[Placer](b); p != nil {
		return p
	}
	return catalogPlacer{}
}

// catalogPlacer assumes that every broker is up and has free space.
type catalogPlacer struct{}

func (catalogPlacer) PlaceTopic(s *catalog.State, c catalog.CreateTopic) ([][]id.Node, error) {
	if len(c.Placements) > 0 {
		return c.Placements, nil
	}
	return placeOnActive(s, c.Partitions, c.Replicas())
}

func (catalogPlacer) PlacePartitions(s *catalog.State, c catalog.AddPartitions) ([][]id.Node, error) {
	t := s.Topics.At(c.Topic)
	if t == nil || len(c.Placements) > 0 {
		return c.Placements, nil
	}
	return placeOnActive(s, c.Partitions-int32(len(t.Partitions)), s.AddedReplicas(t))
}

func placeOnActive(s *catalog.State, partitions int32, wanted int) ([][]id.Node, error) {
	replicas, err := s.ReplicationFactor(wanted)
	if err != nil {
		return nil, err
	}
	active := slices.DeleteFunc(s.NodeIDs(), func(n id.Node) bool { return s.Nodes[n].State != catalog.Active })
	return catalog.PlaceOn(partitions, active[:replicas]...), nil
}
