package native

import (
	"fmt"
	"math"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

var addPartitionsAPI = api{
	number: protocol.APIAddPartitions, ordering: creating,
	needs: access.Needs{Topic: catalog.OperationAlter}, run: by((*Session).addPartitions),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AddPartitionsRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, 0)
	}),
}

// addPartitions adds partitions to a topic. The broker places their replicas.
func (s *Session) addPartitions(c call, r *protocol.AddPartitionsRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveWritable(r.Topic, r.TopicID)
	if err == nil {
		err = s.checkAddPartitions(seen.State, topic, r.Partitions)
	}
	if err == nil && int(r.Partitions) > len(topic.Partitions) {
		err = c.quota.AdmitMutation(int(r.Partitions) - len(topic.Partitions))
	}
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	s.broker.AddPartitions(catalog.AddPartitions{Topic: topic.ID, Partitions: r.Partitions}, func(t *catalog.Topic, err error) {
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		c.reply(&protocol.AddPartitionsResponse{TopicID: t.ID, Partitions: int32(len(t.Partitions)), Catalog: s.broker.Catalog().Version})
	})
}

// checkAddPartitions applies this broker's limits. The catalog checks again, against the highest
// limits that a broker can have.
func (s *Session) checkAddPartitions(state *catalog.State, topic *catalog.Topic, wanted int32) error {
	if int(wanted) > s.limits.TopicPartitions {
		return fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w", wanted,
			s.limits.TopicPartitions, catalog.ErrInvalidPartitions)
	}
	more, err := topic.Missing(wanted)
	if err != nil || more == 0 {
		return err
	}
	return state.Room(more, math.MaxInt, s.limits.Partitions)
}
