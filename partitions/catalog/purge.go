package catalog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"troupe/partitions/id"
)

// maxPurging is the length of State.Purging at which no further topic may become Tiered. Deleting a
// topic is never refused, so the list stays below maxPurging + MaxTopics.
const maxPurging = 10_000

// Purge is a deleted topic that may still have objects in the bucket.
type Purge struct {
	Topic      id.TopicID
	Partitions int32
}

// Purged is the command that reports that the bucket has no more objects of some deleted topics. It
// ignores IDs that are not in State.Purging.
type Purged struct {
	Topics []id.TopicID // ascending
}

func (c Purged) apply(next *State) (Result, error) {
	next.Purging = slices.DeleteFunc(slices.Clone(next.Purging), func(p Purge) bool {
		_, found := slices.BinarySearch(c.Topics, p.Topic)
		return found
	})
	if len(next.Purging) == 0 {
		next.Purging = nil
	}
	return Result{}, nil
}

func (Purged) kind() commandKind        { return kindPurged }
func (c Purged) encode(b []byte) []byte { return appendTopicIDs(b, c.Topics) }

// startPurge lists a deleted topic in Purging.
func (s *State) startPurge(t *Topic) {
	at, _ := slices.BinarySearchFunc(s.Purging, t.ID, func(p Purge, t id.TopicID) int { return cmp.Compare(p.Topic, t) })
	s.Purging = slices.Insert(slices.Clone(s.Purging), at, Purge{Topic: t.ID, Partitions: int32(len(t.Partitions))})
}

// usesBucket reports whether the bucket may hold objects of this cluster.
func (s *State) usesBucket() bool { return s.totals.tiered > 0 || len(s.Purging) > 0 }

// encodeTiering appends the topics that are Tiered, and Purging, to a snapshot.
func (s *State) encodeTiering(b []byte) []byte {
	var tiered, purging []id.TopicID
	for t := range s.Topics.Values() {
		if t.Tiered {
			tiered = append(tiered, t.ID)
		}
	}
	for _, p := range s.Purging {
		purging = append(purging, p.Topic)
	}
	b = appendTopicIDs(appendTopicIDs(b, tiered), purging)
	for _, p := range s.Purging {
		b = binary.AppendUvarint(b, uint64(p.Partitions))
	}
	return b
}

// decodeTiering reads what encodeTiering wrote. The state must have its topics already.
func (s *State) decodeTiering(r *reader) {
	for _, topic := range r.topicIDs() {
		was := s.Topics.At(topic)
		if was == nil {
			r.fail()
			return
		}
		t := *was
		t.Tiered = true
		s.add(&t)
	}
	for _, topic := range r.topicIDs() {
		partitions := r.within(int64(r.uvarint()), math.MaxInt32)
		s.Purging = append(s.Purging, Purge{Topic: topic, Partitions: int32(partitions)})
		if topic >= s.NextTopic || s.Topics.At(topic) != nil { // a purge would delete a live topic's records
			r.fail()
		}
	}
}

func appendTopicIDs(b []byte, topics []id.TopicID) []byte {
	b = binary.AppendUvarint(b, uint64(len(topics)))
	for _, t := range topics {
		b = binary.AppendUvarint(b, uint64(t))
	}
	return b
}

// topicIDs reads a counted list of the IDs of user topics in ascending order.
func (r *reader) topicIDs() []id.TopicID {
	last := FirstUserTopic - 1
	return list(r, 1, func() id.TopicID {
		t := id.TopicID(r.uvarint())
		if t <= last {
			r.fail()
		}
		last = t
		return t
	})
}
