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

// createPartitions adds partitions to topics, one topic beside another; each succeeds or fails by itself.
func (s *Session) createPartitions(c *call, r *kmsg.CreatePartitionsRequest) {
	c.see(func(seen exchange.CatalogView) bool {
		return !slices.ContainsFunc(r.Topics, func(t kmsg.CreatePartitionsRequestTopic) bool { return lacks(seen, &t.Topic, [16]byte{}) })
	}, func(seen exchange.CatalogView) {
		topics, repeated := once(r.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
		answer := r.ResponseKind().(*kmsg.CreatePartitionsResponse)
		answer.Topics = make([]kmsg.CreatePartitionsResponseTopic, len(topics))
		all := exchange.NewGather(len(topics), func() { c.reply(answer) })
		for i := range topics {
			told := &answer.Topics[i]
			told.Default()
			told.Topic = topics[i].Topic
			done := func(_ *catalog.Topic, err error) {
				told.ErrorCode, told.ErrorMessage = c.refusal(err)
				all.Done()
			}
			if repeated[told.Topic] {
				done(nil, errTwice(told.Topic))
				continue
			}
			command, err := s.addition(seen, &topics[i])
			if err != nil || r.ValidateOnly {
				done(nil, err)
				continue
			}
			s.terms.Broker.AddPartitions(command, done)
		}
	})
}

// addition is what a Kafka client's wish means here. As many partitions as there are are too few for Kafka's brokers: they do not expect to
// be asked twice.
func (s *Session) addition(seen exchange.CatalogView, r *kmsg.CreatePartitionsRequestTopic) (catalog.AddPartitions, error) {
	t, err := seen.ResolveWritable(r.Topic, 0)
	if err != nil {
		return catalog.AddPartitions{}, err
	}
	command := catalog.AddPartitions{Topic: t.ID, Partitions: r.Count}
	if int(r.Count) > s.terms.Limits.TopicPartitions {
		return command, fmt.Errorf("invalid partition count %d: must be between 1 and %d: %w",
			r.Count, s.terms.Limits.TopicPartitions, catalog.ErrInvalidPartitions)
	}
	more, err := t.Missing(r.Count)
	if err == nil && more == 0 {
		err = fmt.Errorf("topic %q already has %d partitions: %w", t.Name, r.Count, catalog.ErrInvalidPartitions)
	}
	if err == nil {
		err = seen.Room(more, math.MaxInt, s.terms.Limits.Partitions)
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
	if len(assignment) == 0 {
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
	return placements, p.pins(), err
}
