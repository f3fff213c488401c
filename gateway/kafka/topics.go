package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var createTopicsAPI = api{
	key: 19, name: "CreateTopics", minVersion: 0, maxVersion: 7, flexible: 5,
	shape: []field{
		list(text, fixed(6), list(fixed(4), values(fixed(4))), list(text, text)), fixed(4), fixed(1).from(1),
	},
	needs:    access.Needs{Topic: catalog.OperationCreate, OrCluster: true},
	ordering: exclusive, needsController: true,
	serve: by((*Session).createTopics),
}

// createTopics creates topics one beside another; each succeeds or fails by itself.
func (s *Session) createTopics(c *call, r *kmsg.CreateTopicsRequest) {
	topics, repeated := once(r.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	answer := r.ResponseKind().(*kmsg.CreateTopicsResponse)
	answer.Topics = make([]kmsg.CreateTopicsResponseTopic, len(topics))
	all := exchange.NewGather(len(topics), func() { c.reply(answer) })
	for i := range topics {
		told := &answer.Topics[i]
		told.Default()
		told.Topic = topics[i].Topic
		done := func(t *catalog.Topic, err error) {
			defer all.Done()
			if err != nil {
				told.ErrorCode, told.ErrorMessage = c.refusal(err)
				return
			}
			s.created(told, t)
		}
		if repeated[told.Topic] {
			done(nil, errTwice(told.Topic))
			continue
		}
		if err := s.mayCreate(told.Topic); err != nil {
			done(nil, err)
			continue
		}
		s.createTopic(&topics[i], r.ValidateOnly, done)
	}
}

// createTopic proposes a topic, or only tells what it would be.
func (s *Session) createTopic(r *kmsg.CreateTopicsRequestTopic, validateOnly bool, done func(*catalog.Topic, error)) {
	command, err := s.command(r)
	if err == nil {
		err = command.Validate()
	}
	limits, state := s.terms.Limits, s.terms.Broker.Catalog()
	switch exists := state.Topic(command.Name) != nil; {
	case err != nil:
	case exists && validateOnly:
		err = fmt.Errorf("topic %q already exists: %w", r.Topic, catalog.ErrTopicExists)
	case exists: // the catalog says so itself, unless it has been deleted meanwhile
	case int(command.Partitions) > limits.TopicPartitions:
		err = fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w",
			command.Partitions, limits.TopicPartitions, catalog.ErrInvalidPartitions)
	default:
		err = state.Room(command.Partitions, limits.Topics, limits.Partitions)
	}
	switch {
	case err != nil:
		done(nil, err)
	case validateOnly:
		done(s.imagine(command, state))
	default:
		s.terms.Broker.CreateTopic(command, done)
	}
}

// imagine returns the topic that a valid command would create, or why it would be refused.
func (s *Session) imagine(command catalog.CreateTopic, state *catalog.State) (*catalog.Topic, error) {
	brokers := s.brokers()
	if len(command.Placements) > 0 {
		return command.Preview(state, len(command.Placements[0]))
	}
	replicas := cmp.Or(command.Replicas(), catalog.ReplicasUnset(brokers))
	if replicas > brokers {
		return nil, fmt.Errorf("replication factor %d is larger than the number of available brokers (%d): %w",
			replicas, brokers, catalog.ErrTooFewNodes)
	}
	return command.Preview(state, replicas)
}

// brokers counts those that could take a replica now.
func (s *Session) brokers() (n int) {
	state := s.terms.Broker.Catalog()
	for _, seen := range s.terms.Broker.Cluster().Nodes {
		if node := state.Nodes[seen.Node]; seen.Alive && node != nil && node.State == catalog.Active {
			n++
		}
	}
	return n
}

// command translates the request for one topic.
func (s *Session) command(r *kmsg.CreateTopicsRequestTopic) (catalog.CreateTopic, error) {
	command := catalog.CreateTopic{Name: id.Topic(r.Topic), Partitions: r.NumPartitions, At: s.terms.Broker.Now().Time, Settings: map[string]string{}}
	command.InheritsRetention = true
	state := s.terms.Broker.Catalog()
	place := s.placeByFactor
	if len(r.ReplicaAssignment) > 0 {
		place = s.placeAsAssigned
	}
	if err := place(&command, r); err != nil {
		return command, err
	}
	for _, setting := range r.Configs {
		if setting.Value != nil {
			command.Settings[setting.Name] = *setting.Value
		}
	}
	if state.Level >= catalog.KafkaParity {
		return command, nil
	}
	err := createLegacy(&command, cmp.Or(command.Replicas(), catalog.ReplicasUnset(s.brokers())), state)
	return command, err
}

// placeByFactor sets the number of partitions and the replication factor. See placer for even ones.
func (s *Session) placeByFactor(command *catalog.CreateTopic, r *kmsg.CreateTopicsRequestTopic) error {
	state := s.terms.Broker.Catalog()
	if r.NumPartitions == -1 {
		n, _ := state.ClusterNumber(catalog.NumPartitions)
		command.Partitions = int32(max(n, 1))
	}
	if r.ReplicationFactor < -1 || r.ReplicationFactor == 0 {
		return fmt.Errorf("%w %d: must be positive, or -1 for the default", errReplicas, r.ReplicationFactor)
	}
	if r.ReplicationFactor > catalog.MaxReplicas {
		return fmt.Errorf("%w %d: must be at most %d", errReplicas, r.ReplicationFactor, catalog.MaxReplicas)
	}
	factor := int64(r.ReplicationFactor)
	if factor == -1 {
		factor, _ = state.ClusterNumber(catalog.DefaultReplicationFactor)
	}
	if factor > 0 {
		command.Settings = replicasOf(int(factor))
	}
	if factor > 0 && factor%2 == 0 {
		command.Placements = s.newPlacer().placeEverywhere(command.Partitions, int(factor))
		command.Pinned = len(command.Placements) > 0
	}
	return nil
}

// placeAsAssigned puts the partitions on the brokers that the request names.
func (s *Session) placeAsAssigned(command *catalog.CreateTopic, r *kmsg.CreateTopicsRequestTopic) error {
	lists, err := assignedLists(r)
	if err != nil {
		return err
	}
	p := s.newPlacer()
	command.Partitions, command.Pinned = int32(len(lists)), p.pins()
	command.Placements, err = p.placeAll(lists)
	if len(command.Placements) > 0 {
		command.Settings = replicasOf(len(command.Placements[0]))
	}
	return err
}

// created describes a new topic, or one that would be.
func (s *Session) created(told *kmsg.CreateTopicsResponseTopic, t *catalog.Topic) {
	told.TopicID, told.NumPartitions = uuidOf(s.terms.Broker.Cluster().Cluster, t.ID), int32(len(t.Partitions))
	security := s.terms.Broker.Catalog().Security
	if !s.terms.Identity.May(security, catalog.OperationDescribeConfigs, catalog.ResourceTopic, string(t.Name)) {
		// As in Kafka, the partition count and the replication factor are hidden with the settings.
		told.NumPartitions, told.ReplicationFactor, told.ConfigErrorCode = -1, -1, deniedCodes[catalog.ResourceTopic]
		return
	}
	if len(t.Partitions) > 0 {
		told.ReplicationFactor = int16(len(t.Partitions[0].Replicas))
	}
	for _, one := range topicConfigs(t) {
		told.Configs = append(told.Configs, one.created())
	}
}

var deleteTopicsAPI = api{
	key: 20, name: "DeleteTopics", minVersion: 0, maxVersion: 6, flexible: 4,
	shape:    []field{values(text).until(5), list(text, fixed(16)).from(6), fixed(4)},
	needs:    access.Needs{Topic: catalog.OperationDelete, OrCluster: true},
	ordering: exclusive, needsController: true,
	serve: by((*Session).deleteTopics),
}

// deleteTopics deletes topics by name or by id, one beside another.
func (s *Session) deleteTopics(c *call, r *kmsg.DeleteTopicsRequest) {
	for i := range r.TopicNames {
		r.Topics = append(r.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &r.TopicNames[i]})
	}
	c.see(func(seen exchange.CatalogView) bool {
		return !slices.ContainsFunc(r.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool { return lacks(seen, t.Topic, t.TopicID) })
	}, func(seen exchange.CatalogView) {
		name := func(t *kmsg.DeleteTopicsRequestTopic) string {
			if t.Topic != nil {
				return *t.Topic
			}
			return string(t.TopicID[:])
		}
		topics, repeated := once(r.Topics, name)
		answer := r.ResponseKind().(*kmsg.DeleteTopicsResponse)
		answer.Topics = make([]kmsg.DeleteTopicsResponseTopic, len(topics))
		all := exchange.NewGather(len(topics), func() { c.reply(answer) })
		for i := range topics {
			told := &answer.Topics[i]
			told.Default()
			told.Topic, told.TopicID = topics[i].Topic, topics[i].TopicID
			done := func(err error) {
				told.ErrorCode, told.ErrorMessage = c.refusal(err)
				all.Done()
			}
			if name := name(&topics[i]); repeated[name] {
				done(errTwice(name))
				continue
			}
			s.deleteTopic(seen, told, done)
		}
	})
}

// deleteTopic proposes that a topic be no more, and completes what the answer says of it.
func (s *Session) deleteTopic(seen exchange.CatalogView, told *kmsg.DeleteTopicsResponseTopic, done func(error)) {
	if (told.Topic == nil) == (told.TopicID == [16]byte{}) {
		done(fmt.Errorf("specify either a topic name or a topic id: %w", errInvalidRequest))
		return
	}
	t := find(seen.State, told.Topic, told.TopicID)
	if t != nil && told.Topic == nil && seen.CheckTopic(string(t.Name)) != nil {
		t = nil // which id it has is not told either
	}
	if t == nil && told.Topic == nil && seen.Doubt == nil {
		done(fmt.Errorf("unknown topic id: %w", partitions.ErrTopicRecreated))
		return
	}
	name := ""
	if t != nil {
		name = string(t.Name)
	} else if told.Topic != nil {
		name = *told.Topic
	}
	t, err := seen.ResolveWritable(name, 0)
	if err != nil {
		done(err)
		return
	}
	told.Topic, told.TopicID = &name, uuidOf(s.terms.Broker.Cluster().Cluster, t.ID)
	s.terms.Broker.DeleteTopic(t.ID, done)
}
