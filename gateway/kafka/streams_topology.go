package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var errInvalidTopology = errors.New("invalid topology")

var (
	internalTopicsShape = list(text, fixed(6), list(text, text))
	topologyShape       = optional(fixed(4), list(
		text, values(text), values(text), internalTopicsShape, values(text), internalTopicsShape,
		list(values(fixed(2)), values(fixed(2)), values(fixed(2))),
	))
)

// decodeTopology translates the topology of a heartbeat, which may be nil.
func decodeTopology(r *kmsg.StreamsGroupHeartbeatRequestTopology) (*groups.Topology, error) {
	if r == nil {
		return nil, nil
	}
	topology := &groups.Topology{Epoch: r.Epoch}
	for i := range r.Subtopologies {
		in := &r.Subtopologies[i]
		if len(in.SourceTopicRegex) > 0 {
			return nil, fmt.Errorf("streams groups do not support patterns as sources; use group.protocol=classic: %w",
				groups.ErrInvalidRequest)
		}
		s := groups.Subtopology{
			ID: in.SubtopologyID, Sources: topicNames(in.SourceTopics), Sinks: topicNames(in.RepartitionSinkTopics),
			Repartitions: internalTopics(in.RepartitionSourceTopics), Changelogs: internalTopics(in.StateChangelogTopics),
		}
		for _, group := range in.CopartitionGroups {
			var set []id.Topic
			for n, index := range slices.Concat(group.SourceTopics, group.RepartitionSourceTopics) {
				first, count := 0, len(s.Sources)
				if n >= len(group.SourceTopics) {
					first, count = len(s.Sources), len(s.Repartitions)
				}
				if index < 0 || int(index) >= count {
					return nil, fmt.Errorf("%w: subtopology %.64q has no input %d to copartition", errInvalidTopology, s.ID, index)
				}
				set = append(set, s.Input(first+int(index)))
			}
			slices.Sort(set) // the client takes it from a hash set
			s.Copartitions = append(s.Copartitions, set)
		}
		topology.Subtopologies = append(topology.Subtopologies, s)
	}
	slices.SortFunc(topology.Subtopologies, groups.CompareSubtopologies)
	return topology, nil
}

func topicNames(names []string) (topics []id.Topic) {
	for _, name := range names {
		topics = append(topics, id.Topic(name))
	}
	return topics
}

func internalTopics(infos []kmsg.TopicInfo) (topics []groups.InternalTopic) {
	for _, info := range infos {
		t := groups.InternalTopic{Name: id.Topic(info.Topic), Partitions: info.NumPartitions, Replicas: info.ReplicationFactor}
		for _, config := range info.Configs {
			t.Settings = append(t.Settings, groups.TopicSetting{Name: config.Key, Value: config.Value})
		}
		slices.SortStableFunc(t.Settings, func(a, b groups.TopicSetting) int { return cmp.Compare(a.Name, b.Name) })
		topics = append(topics, t)
	}
	return topics
}

// checkTopologyTopics returns an error if a topology, which may be nil, has an invalid topic name or a
// topic that the client may not describe.
func checkTopologyTopics(seen exchange.CatalogView, topology *groups.Topology) error {
	if topology == nil {
		return nil
	}
	names := topology.Topics()
	for _, name := range names {
		if err := catalog.CheckName(name); err != nil {
			return fmt.Errorf("%w: %v", errInvalidTopology, err)
		}
	}
	for _, name := range names {
		if err := seen.CheckTopic(string(name)); err != nil {
			return err
		}
	}
	return nil
}

// failedCreation keeps why an internal topic was not created, until the connection's next heartbeat takes
// that to the group's coordinator.
type failedCreation struct {
	mu            sync.Mutex
	group, reason string
}

// maxCreationError is below the coordinator's limit for names.
const maxCreationError = 1000

func (f *failedCreation) set(group string, topic id.Topic, err error) (reason string) {
	reason = fmt.Sprintf("cannot create %s: %v", topic, err)
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxCreationError)], "")
	f.mu.Lock()
	defer f.mu.Unlock()
	f.group, f.reason = group, reason
	return reason
}

func (f *failedCreation) take(group string) (reason string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.group == group {
		reason, f.reason = f.reason, ""
	}
	return reason
}

// createInternalTopics starts to create topics with the client's rights, limits and quota. It does not wait:
// the coordinator sees them appear. A refusal is added to the status in resp.
func (s *Session) createInternalTopics(c *call, group string, topics []groups.InternalTopic, resp *kmsg.StreamsGroupHeartbeatResponse) {
	for _, t := range topics {
		if err := s.mayCreate(string(t.Name)); err != nil {
			// With only some of its topics the application cannot run either, so none is created.
			explainMissingTopics(resp, s.creation.set(group, t.Name, err))
			return
		}
	}
	for _, t := range topics {
		r := kmsg.CreateTopicsRequestTopic{Topic: string(t.Name), NumPartitions: t.Partitions, ReplicationFactor: cmp.Or(t.Replicas, -1)}
		for _, setting := range t.Settings {
			r.Configs = append(r.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting.Name, Value: &setting.Value})
		}
		s.createTopic(c, &r, false, func(_ *catalog.Topic, err error) {
			if err != nil && !errors.Is(err, catalog.ErrTopicExists) {
				s.creation.set(group, t.Name, err)
			}
		})
	}
}

// explainMissingTopics adds a reason to the status for missing internal topics, unless it is there.
func explainMissingTopics(resp *kmsg.StreamsGroupHeartbeatResponse, reason string) {
	for i := range resp.Status {
		if s := &resp.Status[i]; s.StatusCode == int8(groups.StatusMissingInternal) && !strings.HasSuffix(s.StatusDetail, reason) {
			s.StatusDetail += "; " + reason
		}
	}
}
