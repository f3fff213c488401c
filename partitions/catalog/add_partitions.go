package catalog

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// AddPartitions is the command that raises a topic's partition count. The count never decreases,
// because records would be lost. Afterwards many keys map to a different partition than before.
type AddPartitions struct {
	Topic      id.TopicID
	Partitions int32 // the new total; the current count changes nothing
	// Placements lists the nodes of each new partition, like CreateTopic.Placements. It may be
	// empty in a request, but must be filled in before the command is proposed.
	Placements [][]id.Node
	Pinned     bool // as in CreateTopic
}

// Missing returns how many partitions must be added to reach wanted. It returns
// ErrInvalidPartitions if wanted is above the limit or below the current count, or if the topic has an index by key.
func (t *Topic) Missing(wanted int32) (int32, error) {
	have := int32(len(t.Partitions))
	switch {
	case wanted > MaxPartitions:
		return 0, fmt.Errorf("topic %q: invalid partition count %d: must be 1 to %d: %w",
			t.Name, wanted, MaxPartitions, ErrInvalidPartitions)
	case wanted < have:
		return 0, fmt.Errorf("cannot reduce topic %q from %d partitions to %d, because records would be lost; "+
			"create a new topic with fewer partitions: %w",
			t.Name, have, wanted, ErrInvalidPartitions)
	case wanted > have:
		if err := t.checkIndexedGrowth(); err != nil {
			return 0, err
		}
	}
	return wanted - have, nil
}

// CanAddPartitions returns ErrInvalidPartitions if the cluster's feature level is too low for
// AddPartitions.
func (s *State) CanAddPartitions() error {
	if s.Level >= NodeLevels {
		return nil
	}
	return fmt.Errorf("adding partitions needs feature level %d, but the cluster is at level %d; "+
		"run `troupe cluster status` to see what blocks the upgrade: %w",
		NodeLevels, s.Level, ErrInvalidPartitions)
}

func (c AddPartitions) apply(next *State) (Result, error) {
	t := next.Topics.At(c.Topic)
	if t == nil {
		return Result{}, fmt.Errorf("topic %v: %w", c.Topic, partitions.ErrUnknownTopic)
	}
	if t.ID < FirstUserTopic {
		return Result{}, fmt.Errorf("topic %q cannot get more partitions: the name is reserved for an internal topic: %w", t.Name, ErrInvalidName)
	}
	more, err := t.Missing(c.Partitions)
	if err != nil || more == 0 {
		return Result{Topic: t}, err
	}
	if err := next.Room(more, MaxTopics+1, MaxPartitionsInAll); err != nil { // the topic is already counted
		return Result{}, fmt.Errorf("topic %q: %w", t.Name, err)
	}
	if len(c.Placements) != int(more) { // another request added partitions meanwhile
		return Result{}, fmt.Errorf("topic %q changed during the request: it now needs %d more partitions to have %d "+
			"in total, but the request has replica assignments for %d new partitions; try again: %w",
			t.Name, more, c.Partitions, len(c.Placements), partitions.ErrNotReady)
	}
	if err := next.checkPlacements(t.Name, len(t.Partitions), c.Placements, t.Replicas(), c.Pinned); err != nil {
		return Result{}, err
	}
	larger := *t
	larger.Partitions = append(t.Partitions[:len(t.Partitions):len(t.Partitions)], next.newAssignments(c.Placements, c.Pinned)...)
	next.add(&larger)
	next.boundDeleted()
	return Result{Topic: &larger}, nil
}

func (AddPartitions) kind() commandKind { return kindAddPartitions }

func (c AddPartitions) encode(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendUvarint(b, uint64(c.Topic)), int64(c.Partitions))
	return appendPlacements(b, c.Placements)
}
