package native

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var createTopicAPI = api{
	number: protocol.APICreateTopic, ordering: creating,
	needs: access.Needs{Topic: catalog.OperationCreate, OrCluster: true}, run: by((*Session).createTopic),
}

// createTopic creates a topic. The broker places its replicas. A topic that is invalid in any
// catalog state is rejected without a proposal.
func (s *Session) createTopic(c call, r *protocol.CreateTopicRequest, seen exchange.CatalogView) {
	if err := seen.CheckTopic(r.Topic); err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	command := catalog.CreateTopic{
		Name: id.Topic(r.Topic), Partitions: r.Partitions, Settings: r.Settings, At: s.broker.Now().Time,
	}
	state := s.broker.Catalog()
	err := s.checkCreate(command, state)
	if err == nil && state.Topic(command.Name) == nil {
		err = c.quota.AdmitMutation(int(command.Partitions))
	}
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	s.broker.CreateTopic(command, func(t *catalog.Topic, err error) {
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		c.reply(&protocol.CreateTopicResponse{Topic: string(t.Name), TopicID: t.ID, Partitions: int32(len(t.Partitions)),
			Catalog: s.broker.Catalog().Version})
	})
}

// checkCreate validates a new topic against this broker's limits. The catalog checks again when it
// applies the command, against the highest limits that a broker can have.
func (s *Session) checkCreate(command catalog.CreateTopic, state *catalog.State) error {
	if err := command.Validate(); err != nil || state.Topic(command.Name) != nil {
		return err
	}
	if int(command.Partitions) > s.limits.TopicPartitions {
		return fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w", command.Partitions,
			s.limits.TopicPartitions, catalog.ErrInvalidPartitions)
	}
	return state.Room(command.Partitions, s.limits.Topics, s.limits.Partitions)
}
