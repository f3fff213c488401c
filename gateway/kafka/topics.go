package kafka

import (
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
		list(text, fixed(6), list(fixed(4), values(fixed(4))), list(text, text)), fixed(4), fixed(1).From(1),
	},
	needs:    access.Needs{Topic: catalog.OperationCreate, OrCluster: true},
	ordering: exclusive, needsController: true,
	serve: by((*Session).createTopics),
}

// createTopics creates topics concurrently. Each succeeds or fails on its own.
func (s *Session) createTopics(c *call, r *kmsg.CreateTopicsRequest) {
	topics, repeated := deduplicate(r.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
	resp.Topics = make([]kmsg.CreateTopicsResponseTopic, len(topics))
	all := exchange.NewGather(len(topics), func() { c.reply(resp) })
	for i := range topics {
		result := &resp.Topics[i]
		result.Default()
		result.Topic = topics[i].Topic
		done := func(t *catalog.Topic, err error) {
			defer all.Done()
			if err != nil {
				result.ErrorCode, result.ErrorMessage = c.codeAndMessage(err)
				return
			}
			s.created(result, t)
		}
		if repeated[result.Topic] {
			done(nil, errDuplicate(result.Topic))
			continue
		}
		if err := s.mayCreate(result.Topic); err != nil {
			done(nil, err)
			continue
		}
		s.createTopic(c, &topics[i], r.ValidateOnly, done)
	}
}

// createTopic creates a topic or, with validateOnly, returns the one that would be created.
func (s *Session) createTopic(c *call, r *kmsg.CreateTopicsRequestTopic, validateOnly bool, done func(*catalog.Topic, error)) {
	command, err := s.command(r)
	if err == nil {
		err = command.Validate()
	}
	limits, state := s.cfg.Limits, s.cfg.Broker.Catalog()
	switch t := state.Topic(command.Name); {
	case t != nil && !exchange.Internal(t) && (err != nil || validateOnly): // as in Kafka, before any other error
		err = fmt.Errorf("topic %q already exists: %w", r.Topic, catalog.ErrTopicExists)
	case err != nil:
	case t != nil: // the broker rejects it, unless the topic has been deleted meanwhile
	case int(command.Partitions) > limits.TopicPartitions:
		err = fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w",
			command.Partitions, limits.TopicPartitions, catalog.ErrInvalidPartitions)
	default:
		err = state.Room(command.Partitions, limits.Topics, limits.Partitions)
		if err == nil && !validateOnly {
			err = c.admitCreation(int(command.Partitions))
		}
	}
	switch {
	case err != nil:
		done(nil, err)
	case validateOnly:
		done(s.previewTopic(command, state))
	default:
		s.cfg.Broker.CreateTopic(command, done)
	}
}

// previewTopic returns the topic that a valid command would create, or why it would be rejected.
func (s *Session) previewTopic(command catalog.CreateTopic, state *catalog.State) (*catalog.Topic, error) {
	placements, err := s.cfg.Broker.PlaceTopic(state, command)
	if err != nil {
		return nil, err
	}
	return command.Preview(state, len(placements[0]))
}

// command translates the request for one topic.
func (s *Session) command(r *kmsg.CreateTopicsRequestTopic) (catalog.CreateTopic, error) {
	command := catalog.CreateTopic{Name: id.Topic(r.Topic), Partitions: r.NumPartitions, At: s.cfg.Broker.Now().Time, Settings: map[string]string{}}
	command.InheritsRetention = true
	place := s.placeByFactor
	if len(r.ReplicaAssignment) > 0 {
		place = s.placeAsAssigned
	}
	if err := place(&command, r); err != nil {
		return command, err
	}
	for _, setting := range r.Configs {
		if setting.Value == nil {
			return command, fmt.Errorf("setting %q is null: give it a value, or omit it: %w",
				setting.Name, catalog.ErrInvalidSetting)
		}
		command.Settings[setting.Name] = *setting.Value
	}
	return command, nil
}

// placeByFactor sets the number of partitions and the replication factor. See placer for even ones.
func (s *Session) placeByFactor(command *catalog.CreateTopic, r *kmsg.CreateTopicsRequestTopic) error {
	state := s.cfg.Broker.Catalog()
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
	factor := wantedFactor(state, r)
	if factor > 0 {
		command.Settings = replicasOf(factor)
	}
	if factor > 0 && factor%2 == 0 {
		command.Placements = s.newPlacer().placeEverywhere(command.Partitions, factor)
		command.Pinned = len(command.Placements) > 0
	}
	return nil
}

// wantedFactor returns the replication factor of a valid request, or 0 if the cluster chooses. Libraries
// send 1 when their user has chosen nothing, so it means the default unless the request sets replicas too.
func wantedFactor(state *catalog.State, r *kmsg.CreateTopicsRequestTopic) int {
	configured, _ := state.ClusterNumber(catalog.DefaultReplicationFactor)
	setsReplicas := slices.ContainsFunc(r.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == replicasSetting })
	switch {
	case r.ReplicationFactor == -1:
		return int(configured)
	case r.ReplicationFactor > 1 || setsReplicas:
		return int(r.ReplicationFactor)
	}
	if _, err := state.ReplicationFactor(int(configured)); err != nil {
		return 0 // a request for one replica must not fail for lack of brokers
	}
	return int(configured)
}

// placeAsAssigned puts the partitions on the brokers that the request names.
func (s *Session) placeAsAssigned(command *catalog.CreateTopic, r *kmsg.CreateTopicsRequestTopic) error {
	lists, err := assignedLists(r)
	if err != nil {
		return err
	}
	p := s.newPlacer()
	command.Partitions, command.Pinned = int32(len(lists)), p.named()
	command.Placements, err = p.placeAll(lists)
	if len(command.Placements) > 0 {
		command.Settings = replicasOf(len(command.Placements[0]))
	}
	return err
}

// created describes a new topic, or one that would be.
func (s *Session) created(result *kmsg.CreateTopicsResponseTopic, t *catalog.Topic) {
	result.TopicID, result.NumPartitions = topicUUID(s.cfg.Broker.Brokers().Cluster, t), int32(len(t.Partitions))
	security := s.cfg.Broker.Catalog().Security
	if !s.cfg.Identity.May(security, catalog.OperationDescribeConfigs, catalog.ResourceTopic, string(t.Name)) {
		// As in Kafka, the partition count and the replication factor are hidden with the settings.
		result.NumPartitions, result.ReplicationFactor, result.ConfigErrorCode = -1, -1, deniedCodes[catalog.ResourceTopic]
		return
	}
	if len(t.Partitions) > 0 {
		result.ReplicationFactor = int16(len(t.Partitions[0].Replicas))
	}
	for _, one := range topicConfigs(t) {
		result.Configs = append(result.Configs, one.created())
	}
}

var deleteTopicsAPI = api{
	key: 20, name: "DeleteTopics", minVersion: 0, maxVersion: 6, flexible: 4,
	shape:    []field{values(text).Until(5), list(text, fixed(16)).From(6), fixed(4)},
	needs:    access.Needs{Topic: catalog.OperationDelete, OrCluster: true},
	ordering: exclusive, needsController: true,
	serve: by((*Session).deleteTopics),
}

// deleteTopics deletes topics concurrently, by name or by ID.
func (s *Session) deleteTopics(c *call, r *kmsg.DeleteTopicsRequest) {
	for i := range r.TopicNames {
		r.Topics = append(r.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &r.TopicNames[i]})
	}
	c.withCatalog(func(seen exchange.CatalogView) bool {
		if seen.CheckDeletionEnabled() != nil {
			return false // another broker may just have enabled it
		}
		return !slices.ContainsFunc(r.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool { return lacks(seen, t.Topic, t.TopicID) })
	}, func(seen exchange.CatalogView) {
		name := func(t *kmsg.DeleteTopicsRequestTopic) string {
			if t.Topic != nil {
				return *t.Topic
			}
			return string(t.TopicID[:])
		}
		topics, repeated := deduplicate(r.Topics, name)
		resp := r.ResponseKind().(*kmsg.DeleteTopicsResponse)
		resp.Topics = make([]kmsg.DeleteTopicsResponseTopic, len(topics))
		all := exchange.NewGather(len(topics), func() { c.reply(resp) })
		for i := range topics {
			result := &resp.Topics[i]
			result.Default()
			result.Topic, result.TopicID = topics[i].Topic, topics[i].TopicID
			done := func(err error) {
				result.ErrorCode, result.ErrorMessage = c.codeAndMessage(err)
				if result.ErrorCode == codeTopicDeletionDisabled && r.Version < 3 { // older clients lack that code
					result.ErrorCode = codeInvalidRequest
				}
				all.Done()
			}
			if err := seen.CheckDeletionEnabled(); err != nil { // as in Kafka, even for an unknown topic
				done(err)
				continue
			}
			if name := name(&topics[i]); repeated[name] {
				done(errDuplicate(name))
				continue
			}
			s.deleteTopic(c, seen, result, done)
		}
	})
}

// deleteTopic deletes a topic, and fills in the name and ID in its result.
func (s *Session) deleteTopic(c *call, seen exchange.CatalogView, result *kmsg.DeleteTopicsResponseTopic, done func(error)) {
	if (result.Topic == nil) == (result.TopicID == [16]byte{}) {
		done(fmt.Errorf("specify either a topic name or a topic id: %w", errInvalidRequest))
		return
	}
	t := find(seen.State, result.Topic, result.TopicID)
	if t != nil && result.Topic == nil {
		name := string(t.Name)
		if mayDescribe(seen, name) {
			result.Topic = &name
		} else if err := seen.CheckTopic(name); err != nil {
			done(unnamedDenial{err})
			return
		}
	}
	if t == nil && result.Topic == nil && seen.Doubt == nil {
		done(fmt.Errorf("unknown topic id: %w", partitions.ErrTopicRecreated))
		return
	}
	name := ""
	if t != nil {
		name = string(t.Name)
	} else if result.Topic != nil {
		name = *result.Topic
	}
	if t == nil && mayDescribe(seen, name) { // as in Kafka, such a client learns that the topic is missing
		seen.Needs.Topic = catalog.OperationDescribe
	}
	t, err := seen.ResolveWritable(name, 0)
	if err != nil {
		done(err)
		return
	}
	result.Topic, result.TopicID = &name, topicUUID(s.cfg.Broker.Brokers().Cluster, t)
	if err := c.admitMutation(len(t.Partitions), deleteTopicsQuotaVersion); err != nil {
		done(err)
		return
	}
	s.cfg.Broker.DeleteTopic(t.ID, done)
}
