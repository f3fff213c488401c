package kafka

import (
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var createPartitionsAPI = api{
	key: 37, name: "CreatePartitions", minVersion: 0, maxVersion: 3, flexible: 2,
	shape:    []field{list(text, fixed(4), list(values(fixed(4)))), fixed(5)},
	needs:    access.Needs{Topic: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).createPartitions),
}

// createPartitions adds partitions to topics concurrently. Each topic succeeds or fails on its own.
func (s *Session) createPartitions(c *call, r *kmsg.CreatePartitionsRequest) {
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return !slices.ContainsFunc(r.Topics, func(t kmsg.CreatePartitionsRequestTopic) bool { return lacks(seen, &t.Topic, [16]byte{}) })
	}, func(seen exchange.CatalogView) {
		topics, repeated := deduplicate(r.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
		resp := r.ResponseKind().(*kmsg.CreatePartitionsResponse)
		resp.Topics = make([]kmsg.CreatePartitionsResponseTopic, len(topics))
		all := exchange.NewGather(len(topics), func() { c.reply(resp) })
		for i := range topics {
			result := &resp.Topics[i]
			result.Default()
			result.Topic = topics[i].Topic
			done := func(_ *catalog.Topic, err error) {
				result.ErrorCode, result.ErrorMessage = c.codeAndMessage(err)
				all.Done()
			}
			if repeated[result.Topic] {
				done(nil, errDuplicate(result.Topic))
				continue
			}
			command, err := s.addPartitionsCommand(seen, &topics[i])
			if err == nil && r.ValidateOnly {
				err = s.tryAddPartitions(seen.State, command)
			} else if err == nil {
				added := int(command.Partitions) - len(seen.Topics.At(command.Topic).Partitions)
				err = c.admitMutation(added, createPartitionsQuotaVersion)
			}
			if err != nil || r.ValidateOnly {
				done(nil, err)
				continue
			}
			s.cfg.Broker.AddPartitions(command, done)
		}
	})
}

// tryAddPartitions returns the error with which the command would be rejected.
func (s *Session) tryAddPartitions(state *catalog.State, command catalog.AddPartitions) (err error) {
	if command.Placements, err = s.cfg.Broker.PlacePartitions(state, command); err == nil {
		_, err = state.Try(command)
	}
	return err
}

// addPartitionsCommand translates the request for one topic. As in Kafka, asking for the current
// count is an error, so the request is not idempotent.
func (s *Session) addPartitionsCommand(seen exchange.CatalogView, r *kmsg.CreatePartitionsRequestTopic) (catalog.AddPartitions, error) {
	t, err := seen.ResolveWritable(r.Topic, 0)
	if err != nil {
		return catalog.AddPartitions{}, err
	}
	command := catalog.AddPartitions{Topic: t.ID, Partitions: r.Count}
	if int(r.Count) > s.cfg.Limits.TopicPartitions {
		return command, fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w",
			r.Count, s.cfg.Limits.TopicPartitions, catalog.ErrInvalidPartitions)
	}
	more, err := t.Missing(r.Count)
	if err == nil && more == 0 {
		err = fmt.Errorf("topic %q already has %d partitions: %w", t.Name, r.Count, catalog.ErrInvalidPartitions)
	}
	if err == nil {
		err = seen.Room(more, math.MaxInt, s.cfg.Limits.Partitions)
	}
	if err == nil {
		err = seen.CanAddPartitions()
	}
	if err == nil {
		command.Placements, command.Pinned, err = s.placeAdded(t, more, r.Assignment)
	}
	return command, err
}

// placeAdded places more partitions of a topic. It returns no placements where the cluster chooses.
func (s *Session) placeAdded(t *catalog.Topic, more int32, assignment []kmsg.CreatePartitionsRequestTopicAssignment,
) (placements [][]id.Node, pinned bool, err error) {
	p, replicas := s.newPlacer(), len(t.Partitions[0].Replicas)
	if assignment == nil {
		placements = p.placeEverywhere(more, replicas)
		return placements, placements != nil, nil
	}
	if len(assignment) != int(more) {
		return nil, false, fmt.Errorf("the request has %d replica lists for %d new partitions, but needs exactly one "+
			"list per new partition: %w", len(assignment), more, catalog.ErrInvalidAssignment)
	}
	lists := make([][]int32, more)
	for i, a := range assignment {
		lists[i] = a.Replicas
	}
	placements, err = p.placeAll(lists)
	if placements != nil && len(placements[0])|1 != replicas|1 {
		err = fmt.Errorf("each replica list has %d brokers, but the topic's replication factor is %d: %w",
			len(lists[0]), replicas, catalog.ErrInvalidAssignment)
	}
	return placements, p.named(), err
}
