package catalog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// AlterTopic is the command that sets some of a topic's settings and resets others to their
// defaults.
type AlterTopic struct {
	Topic id.TopicID
	Set   map[string]string
	Unset []string // names; their order does not matter
	// RetentionFloor, if positive, makes a mirror inherit its limit by age, and at least this one. It needs SafeDefaults.
	RetentionFloor int64
}

// Validate checks the command independently of any state. It returns ErrInvalidSetting for an
// invalid name or value, a name in both lists, or no name at all. Apply validates again, by the
// rules of the cluster's feature level.
func (c AlterTopic) Validate() error {
	_, err := topicTable.altered(nil, c.Set, c.Unset, NewestLevel)
	return err
}

// Check returns ErrInvalidSetting or ErrProtected if s would reject the settings. s must contain the
// topic.
func (c AlterTopic) Check(s *State) error {
	_, err := c.result(s)
	return err
}

// result returns the topic after the command.
func (c AlterTopic) result(s *State) (*Topic, error) {
	t := s.Topics.At(c.Topic)
	altered, err := t.altered(c.Set, c.Unset, s.Level)
	if err != nil {
		return nil, err
	}
	if c.RetentionFloor > 0 {
		if err := altered.raiseRetentionFloor(c.RetentionFloor, s); err != nil {
			return nil, err
		}
	}
	return altered, cmp.Or(t.CheckProtection(altered), s.admitTiered(altered), s.checkScheduledReaders(t, altered), s.checkLettersCompacted(t, altered),
		s.checkProtectedHolds(t, altered), s.checkHeldLetters(t, altered), t.checkIndexRemoval(altered),
		t.checkIndexAddition(altered))
}

// Altered returns a copy of the topic with changed settings. It returns ErrInvalidSetting like
// AlterTopic.Validate.
func (t *Topic) Altered(set map[string]string, unset []string) (*Topic, error) {
	return t.altered(set, unset, NewestLevel)
}

func (t *Topic) altered(set map[string]string, unset []string, level id.Level) (*Topic, error) {
	settings, err := topicTable.altered(t.Settings, set, unset, level)
	if err != nil {
		return nil, err
	}
	_, setsPolicy := set[CleanupPolicy]
	_, setsBytes := set[RetentionBytes]
	namesPolicy := setsPolicy || slices.Contains(unset, CleanupPolicy)
	if t.LegacyPolicy && namesPolicy && !setsBytes {
		delete(settings, RetentionBytes)
		if len(settings) == 0 {
			settings = nil
		}
	}
	altered := *t
	altered.Settings = settings
	altered.LegacyPolicy = hasSentinel(settings) && (level < KafkaParity || t.LegacyPolicy && !namesPolicy)
	altered.Tiered = t.Tiered || t.isSet(RemoteStorageEnable) || altered.isSet(RemoteStorageEnable)
	if altered.KeyPartitioner() != t.KeyPartitioner() {
		altered.KeyIndexChanges++
	}
	return &altered, cmp.Or(checkDisabling(t, &altered), altered.checkSettings())
}

func (c AlterTopic) apply(next *State) (Result, error) {
	t := next.Topics.At(c.Topic)
	if t == nil {
		return Result{}, fmt.Errorf("topic %v: %w", c.Topic, partitions.ErrUnknownTopic)
	}
	if t.ID < FirstUserTopic {
		return Result{}, fmt.Errorf("topic %q cannot be altered: the name is reserved for an internal topic: %w", t.Name, ErrInvalidName)
	}
	altered, err := c.result(next)
	if err != nil {
		return Result{}, err
	}
	if n := next.count(Active); wantedReplicas(altered.Settings) > n {
		return Result{}, fmt.Errorf("topic %q: replication factor %s is larger than the number of active brokers "+
			"(%d); start more brokers first: %w",
			t.Name, altered.Settings[replicas], n, ErrTooFewNodes)
	}
	if _, set := c.Set[replicas]; set && altered.Replicas() != t.Replicas() {
		altered.Partitions = unpinForReplicas(altered.Partitions, altered.Replicas())
	}
	next.add(altered)
	return Result{Topic: altered}, nil
}

func (c AlterTopic) kind() commandKind {
	if c.RetentionFloor > 0 {
		return kindAlterTopicFloor
	}
	return kindAlterTopic
}

func (c AlterTopic) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(c.Topic))
	if b = appendNames(appendSettings(b, c.Set), c.Unset); c.RetentionFloor > 0 {
		b = binary.AppendVarint(b, c.RetentionFloor)
	}
	return b
}

func decodeAlterTopic(kind commandKind, r *reader) AlterTopic {
	c := AlterTopic{Topic: id.TopicID(r.uvarint()), Set: r.settings(), Unset: r.names()}
	if kind == kindAlterTopicFloor {
		c.RetentionFloor = r.varint()
		r.bad = r.bad || c.RetentionFloor <= 0
	}
	return c
}

// appendNames appends a counted list of names in ascending order, without duplicates.
func appendNames(b []byte, names []string) []byte {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	b = binary.AppendUvarint(b, uint64(len(names)))
	for _, name := range names {
		b = appendString(b, name)
	}
	return b
}

// names reads a counted list of names in ascending order.
func (r *reader) names() []string {
	n := r.count(1)
	if n > maxSettingsPerCommand {
		r.fail()
		return nil
	}
	var all []string
	for i := range n {
		name := r.string()
		if i > 0 && name <= all[i-1] {
			r.fail()
			return nil
		}
		all = append(all, name)
	}
	return all
}
