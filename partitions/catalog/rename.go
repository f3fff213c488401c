package catalog

import (
	"hash/crc32"

	"troupe/partitions/id"
	"troupe/partitions/sorted"
)

// Kafka's clients keep IDs, sequences and positions by topic name. This file records what brokers need
// to know when a name passes from one topic to another.

// noteRename updates a topic that has just got its name in place of former.
func (t *Topic) noteRename(former id.Topic, at id.Timestamp, level id.Level) {
	if level >= Renames {
		at = max(at, t.Renamed+1)
	}
	t.Renamed = at
	if level >= SafeDeletion {
		t.Reused = max(at, t.Reused+1)
		// A counter would not do: a restored catalog could give its value to another name.
		t.NameTag ^= max(crc32.ChecksumIEEE([]byte(former))^crc32.ChecksumIEEE([]byte(t.Name)), 1)
	}
}

// Renamed returns the partitions.Produce.Renamed for a batch that a client has sent to one of the state's topics.
func (s *State) Renamed(t *Topic) id.Timestamp {
	if s.Level < Renames {
		return 0
	}
	return t.Renamed
}

// NameReused reports whether the last topic with a name is known to be another one than d. The result is
// exact for d's own name if it was deleted from SafeDeletion on. Otherwise it misses purged topics.
func (s *State) NameReused(d *DeletedTopic, name id.Topic) bool {
	vacated := s.vacated
	if s.Level < SafeDeletion {
		vacated = s.inferVacated()
	}
	if name == d.Topic.Name {
		return vacated.At(name) != d.Topic.ID
	}
	return s.Topic(name) != nil || vacated.At(name) != 0
}

// inferVacated returns State.vacated as far as the stored topics show it.
func (s *State) inferVacated() (vacated sorted.Map[id.Topic, id.TopicID]) {
	for _, d := range s.DeletedTopics() {
		if s.Topic(d.Topic.Name) == nil {
			vacated = vacated.With(d.Topic.Name, d.Topic.ID)
		}
	}
	return vacated
}

// ReplacedName returns the default name for a replaced topic, whose ID is given as text. The same prefixed
// ACLs cover it, and no client has used it.
func ReplacedName(topic, topicID string) string {
	suffix := "-replaced-" + topicID
	return topic[:min(len(topic), max(0, MaxNameBytes-len(suffix)))] + suffix
}
