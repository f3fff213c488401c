package kafka

import (
	"slices"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// unguarded serves every request itself, so that a fake needs only Produce, Coordinate and Transact.
type unguarded struct{ exchange.Broker }

func (unguarded) Self() id.Node { return 0 }

func (b unguarded) ProduceGuarded(p id.Partition, q partitions.Produce, _ exchange.Guard, done func(partitions.ProduceAnswer)) {
	b.Produce(p, q, done)
}

func (b unguarded) CoordinateGuarded(q groups.Request, _ exchange.Guard, done func(groups.Answer)) func() {
	return b.Coordinate(q, done)
}

func (b unguarded) TransactGuarded(q transactions.Request, _ exchange.Guard, done func(transactions.Answer)) {
	b.Transact(q, done)
}

// Watch returns bounds that contain no offset, so every fetch reads the partition.
func (stubBroker) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{LogStart: 1}, true, func() {}
}

// Timer never fires: no partition rests, so each read ends at its deadline by itself.
func (stubBroker) Timer(time.Duration, func()) (cancel func()) { return func() {} }

func (stubBroker) PlaceTopic(s *catalog.State, c catalog.CreateTopic) ([][]id.Node, error) {
	if len(c.Placements) > 0 {
		return c.Placements, nil
	}
	return placeOnActive(s, c.Partitions, c.Replicas())
}

func (stubBroker) PlacePartitions(s *catalog.State, c catalog.AddPartitions) ([][]id.Node, error) {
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
