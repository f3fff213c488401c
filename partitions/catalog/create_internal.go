package catalog

import (
	"encoding/binary"
	"fmt"
	"strings"

	"troupe/partitions/id"
)

// CreateInternal is the command that creates an internal topic, with a fixed ID below
// FirstUserTopic. Clients may only read such a topic. Any broker that needs it proposes the
// command, so if the topic already exists, the command succeeds and changes nothing.
type CreateInternal struct {
	Topic      id.TopicID
	Name       id.Topic // begins with "__"
	Partitions int32
	Settings   map[string]string
	Placements [][]id.Node // as CreateTopic.Placements
	At         id.Timestamp
}

func (c CreateInternal) apply(next *State) (Result, error) {
	if t := next.Topics.At(c.Topic); t != nil && t.Name == c.Name {
		return Result{Topic: t}, nil
	}
	free := next.Topics.At(c.Topic) == nil && next.Topic(c.Name) == nil
	if next.Cluster == 0 || !free || c.Topic == 0 || c.Topic >= FirstUserTopic || !strings.HasPrefix(string(c.Name), internalPrefix) ||
		c.Partitions < 1 || c.Partitions > MaxPartitions || len(c.Placements) != int(c.Partitions) {
		return Result{}, fmt.Errorf("cannot create internal topic %q with id %v and %d partitions: %w",
			c.Name, c.Topic, c.Partitions, ErrInvalidCommand)
	}
	settings, err := canonical(c.Settings, next.Level)
	if err != nil {
		return Result{}, err
	}
	if err := next.checkPlacements(c.Name, 0, c.Placements, wantedReplicas(settings), false); err != nil {
		return Result{}, err
	}
	t := &Topic{ID: c.Topic, Name: c.Name, Created: c.At, Settings: settings, Partitions: next.newAssignments(c.Placements, false)}
	next.add(t)
	return Result{Topic: t}, nil
}

func (CreateInternal) kind() commandKind { return kindCreateInternal }

func (c CreateInternal) encode(b []byte) []byte {
	b = appendString(binary.AppendUvarint(b, uint64(c.Topic)), string(c.Name))
	b = appendSettings(binary.AppendVarint(b, int64(c.Partitions)), c.Settings)
	return binary.AppendVarint(appendPlacements(b, c.Placements), int64(c.At))
}

func decodeCreateInternal(r *reader) Command {
	c := CreateInternal{Topic: id.TopicID(r.uvarint()), Name: id.Topic(r.string()), Partitions: int32(r.within(r.varint(), 1<<31-1))}
	c.Settings = r.settings()
	c.Placements = r.placements()
	c.At = id.Timestamp(r.varint())
	return c
}
