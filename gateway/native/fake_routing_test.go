package native

import (
	"slices"

	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

// The fake is a lone broker with room to spare, which forwards nothing and has no followers.

func (b *fakeBroker) Self() id.Node                                   { return 0 }
func (b *fakeBroker) Brokers() partitions.ClusterView                 { return b.Cluster() }
func (b *fakeBroker) ServeClientReports(func([]byte) ([]byte, error)) {}
func (b *fakeBroker) CheckDrainRoom(_ id.Node, done func(error))      { done(nil) }
func (b *fakeBroker) HasRoomToKeep(*catalog.Topic) bool               { return true }

func (b *fakeBroker) AbandonPurges(done func([]string, error)) { done(nil, nil) }

func (b *fakeBroker) ChangeQueues(c catalog.QueueCommand, done func(error)) { b.conclude(c, done) }

// Queue responds as if no partition had a leader.
func (b *fakeBroker) Queue(_ id.Partition, _ queues.Request, done func(queues.Answer)) (giveUp func()) {
	done(queues.Answer{Err: partitions.ErrNotReady})
	return func() {}
}

func (b *fakeBroker) ClientReport(_ id.Node, _ []byte, done func([]byte, error)) {
	done(nil, partitions.ErrNotReady)
}

func (b *fakeBroker) DeleteTopicAs(_ string, t id.TopicID, done func(error)) { b.DeleteTopic(t, done) }

// Watch returns bounds that contain no offset, so every fetch reads the partition.
func (b *fakeBroker) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{LogStart: 1}, true, func() {}
}

// Timer never fires: no partition rests, so each read ends at its deadline by itself.
func (b *fakeBroker) Timer(time.Duration, func()) (cancel func()) { return func() {} }

func (b *fakeBroker) CoordinateGuarded(q groups.Request, _ exchange.Guard, done func(groups.Answer)) func() {
	return b.Coordinate(q, done)
}

func (b *fakeBroker) TransactGuarded(q transactions.Request, _ exchange.Guard, done func(transactions.Answer)) {
	b.Transact(q, done)
}

func (*fakeBroker) PlaceTopic(s *catalog.State, c catalog.CreateTopic) ([][]id.Node, error) {
	if len(c.Placements) > 0 {
		return c.Placements, nil
	}
	return placeOnActive(s, c.Partitions, c.Replicas())
}

func (*fakeBroker) PlacePartitions(s *catalog.State, c catalog.AddPartitions) ([][]id.Node, error) {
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
