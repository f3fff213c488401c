package catalog

import (
	"encoding/binary"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// The formats are drawn in codec.go (commands) and snapshot.go.

func (c OpenQueue) kind() commandKind {
	if c.Retries {
		return kindOpenQueueRetries
	}
	if c.Mirrors {
		return kindOpenQueueMirrors
	}
	if c.ReadCommitted {
		return kindOpenQueueCommitted
	}
	return kindOpenQueue
}

func (DeleteQueue) kind() commandKind { return kindDeleteQueue }

func (c OpenQueue) encode(b []byte) []byte {
	b = appendTopics(appendString(b, c.Name), c.Topics)
	b = appendBool(binary.AppendVarint(b, int64(c.Time)), c.Earliest)
	if c.Mirrors || c.Retries {
		b = appendBool(b, c.ReadCommitted)
	}
	if c.Retries {
		b = appendBool(b, c.Mirrors)
	}
	return b
}

func (c DeleteQueue) encode(b []byte) []byte {
	return appendBool(appendTopics(appendString(b, c.Name), c.Topics), c.DropSettings)
}

func decodeQueueCommand(kind commandKind, r *reader) Command {
	if kind == kindAwaitTopics {
		return decodeAwaitTopics(r)
	}
	name := r.string()
	topics := list(r, 1, func() id.TopicID { return id.TopicID(r.uvarint()) })
	if kind == kindDeleteQueue {
		return DeleteQueue{Name: name, Topics: topics, DropSettings: r.bool()}
	}
	return OpenQueue{
		Name: name, Topics: topics, Time: id.Timestamp(r.varint()), Earliest: r.bool(),
		ReadCommitted: kind == kindOpenQueueCommitted || kind >= kindOpenQueueMirrors && r.bool(),
		Mirrors:       kind == kindOpenQueueMirrors || kind == kindOpenQueueRetries && r.bool(),
		Retries:       kind == kindOpenQueueRetries,
	}
}

func appendTopics(b []byte, topics []id.TopicID) []byte {
	b = binary.AppendUvarint(b, uint64(len(topics)))
	for _, t := range topics {
		b = binary.AppendUvarint(b, uint64(t))
	}
	return b
}

// encodeQueues appends the queues to a snapshot.
func (s *State) encodeQueues(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.LastQueue)), uint64(s.Queues.Len()))
	for q := range s.Queues.Values() {
		b = binary.AppendUvarint(appendString(b, q.Name), uint64(q.Topics.Len()))
		for topic, queue := range q.Topics.All() {
			b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(topic)), uint64(queue))
			b = s.queueIndex.opened.At(queue).encode(b)
		}
	}
	return b
}

// decodeQueues reads what encodeQueues wrote. The state must have its topics and settings already.
func (s *State) decodeQueues(r *reader) {
	s.LastQueue = queues.ID(r.uvarint())
	lastName := ""
	for range r.count(3) {
		name, lastTopic := r.string(), id.TopicID(0)
		if name <= lastName {
			r.fail()
			return
		}
		s.Queues, lastName = s.Queues.With(name, &Queue{Name: name}), name
		config := s.QueueSettings(name)
		for range r.count(5) {
			topic, q := id.TopicID(r.uvarint()), queues.ID(r.uvarint())
			o := r.opening()
			if _, unused := s.QueueConfig(q); !unused || topic <= lastTopic || s.Topics.At(topic) == nil {
				r.fail()
				return
			}
			s.addQueueTopic(config, topic, q, o)
			lastTopic = topic
		}
	}
}

func (o opening) encode(b []byte) []byte {
	return appendBool(binary.AppendVarint(binary.AppendVarint(b, int64(o.at)), int64(o.partitions)), o.earliest)
}

func (r *reader) opening() opening {
	return opening{id.Timestamp(r.varint()), int32(r.within(r.varint(), MaxPartitions)), r.bool()}
}
