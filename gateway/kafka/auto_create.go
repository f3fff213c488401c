package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// createMissing creates the missing topics that the request names, as Kafka's brokers do. Those
// that cannot be created stay unknown.
func (s *Session) createMissing(c *call, r *kmsg.MetadataRequest, seen exchange.CatalogView, then func(exchange.CatalogView)) {
	var missing []id.Topic
	for i := range r.Topics {
		if name := r.Topics[i].Topic; name != nil && lacks(seen, name, [16]byte{}) && s.mayCreate(*name) == nil {
			missing = append(missing, id.Topic(*name))
		}
	}
	all := exchange.NewGather(len(missing), func() { then(c.view(nil)) })
	for _, name := range missing {
		s.createUnlessOwned(c, name, exchange.StreamsOwners(name), all.Done)
	}
}

// createUnlessOwned creates a topic with the default settings, unless one of the candidates is a streams
// group that has it as an internal topic, or its coordinator cannot say. The group's next heartbeat
// creates such a topic with the partitions and settings that the topology needs.
func (s *Session) createUnlessOwned(c *call, name id.Topic, candidates []string, done func()) {
	if len(candidates) == 0 {
		r := &kmsg.CreateTopicsRequestTopic{Topic: string(name), NumPartitions: -1, ReplicationFactor: -1}
		s.createTopic(c, r, false, func(*catalog.Topic, error) { done() })
		return
	}
	s.cfg.Broker.Coordinate(&groups.Describe{Group: candidates[0]}, func(answer groups.Answer) {
		a := answer.(*groups.Described)
		switch {
		case a.Err != nil && !errors.Is(a.Err, groups.ErrUnknownGroup),
			a.Group.Kind == groups.Streams && exchange.IsStreamsInternal(&a.Group, name):
			done()
		default:
			s.cfg.Run(func() { s.createUnlessOwned(c, name, candidates[1:], done) })
		}
	})
}
