package catalog

import (
	"encoding/binary"
	"math"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func (KeepDeletedTopics) kind() commandKind { return kindKeepDeletedTopics }
func (RestartDeleted) kind() commandKind    { return kindRestartDeleted }

func (c PurgeDeleted) kind() commandKind {
	if c.Reason != "" {
		return kindPurgeWithReason
	}
	return kindPurgeDeleted
}

func (c HideTopic) kind() commandKind {
	if c.By != "" {
		return kindHideTopicBy
	}
	return kindHideTopic
}

func (c UndeleteTopic) kind() commandKind {
	if c.Replace != 0 {
		return kindReplaceTopic
	}
	return kindUndeleteTopic
}

func (KeepDeletedTopics) encode(b []byte) []byte { return b }

func (c HideTopic) encode(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendUvarint(b, uint64(c.Topic)), int64(c.At))
	if c.By != "" {
		b = appendString(b, c.By)
	}
	return b
}

func (c PurgeDeleted) encode(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendUvarint(b, uint64(c.Topic)), int64(c.Version))
	if c.Reason != "" {
		b = appendString(b, c.Reason)
	}
	return b
}

func (c RestartDeleted) encode(b []byte) []byte { return binary.AppendVarint(b, int64(c.At)) }

func (c UndeleteTopic) encode(b []byte) []byte {
	b = appendString(binary.AppendUvarint(b, uint64(c.Topic)), string(c.Name))
	b = binary.AppendVarint(appendBool(b, c.AllowNewReaders), int64(c.At))
	if c.Replace != 0 {
		b = appendString(binary.AppendUvarint(b, uint64(c.Replace)), string(c.KeepAs))
	}
	return b
}

func decodeDeletionCommand(kind commandKind, r *reader) Command {
	switch kind {
	case kindKeepDeletedTopics:
		return KeepDeletedTopics{}
	case kindRestartDeleted:
		return RestartDeleted{At: id.Timestamp(r.varint())}
	}
	topic := id.TopicID(r.uvarint())
	switch kind {
	case kindHideTopic:
		return HideTopic{Topic: topic, At: id.Timestamp(r.varint())}
	case kindHideTopicBy:
		c := HideTopic{Topic: topic, At: id.Timestamp(r.varint()), By: r.string()}
		if c.kind() != kind {
			r.fail()
		}
		return c
	case kindPurgeDeleted:
		return PurgeDeleted{Topic: topic, Version: id.Offset(r.varint())}
	case kindPurgeWithReason:
		c := PurgeDeleted{Topic: topic, Version: id.Offset(r.varint()), Reason: r.string()}
		if c.kind() != kind {
			r.fail()
		}
		return c
	case kindUndeleteTopic, kindReplaceTopic:
		c := UndeleteTopic{
			Topic: topic, Name: id.Topic(r.string()), AllowNewReaders: r.bool(), At: id.Timestamp(r.varint()),
		}
		if kind == kindReplaceTopic {
			c.Replace, c.KeepAs = id.TopicID(r.uvarint()), id.Topic(r.string())
		}
		if c.kind() != kind {
			r.fail()
		}
		return c
	}
	return DeleteTopic{Topic: topic}
}

// encodeDeleted appends the section of deleted topics to a snapshot:
//
//	keeps deleted bool | undeletions uvarint
//	| uvarint n, n × (topic | tiered bool | inherited: settings | at varint | version varint), ids ascending
//	| uvarint n, n × (queue id uvarint | name string | topic uvarint | opened varint | partitions varint
//	  | earliest bool), ids ascending
//	| for each of StoredTopics: renamed varint
func (s *State) encodeDeleted(b []byte, format byte) []byte {
	b = binary.AppendUvarint(appendBool(b, s.keepsDeleted), s.Undeletions)
	b = binary.AppendUvarint(b, uint64(s.Deleted.Len()))
	for d := range s.Deleted.Values() {
		b = appendSettings(appendBool(d.Topic.encode(b, format), d.Topic.Tiered), d.Topic.Inherited)
		b = binary.AppendVarint(binary.AppendVarint(b, int64(d.At)), int64(d.Version))
	}
	b = binary.AppendUvarint(b, uint64(s.queueIndex.suspended.Len()))
	for queue, q := range s.queueIndex.suspended.All() {
		b = appendString(binary.AppendUvarint(b, uint64(queue)), q.name)
		b = q.opened.encode(binary.AppendUvarint(b, uint64(q.topic)))
	}
	for t := range s.StoredTopics() {
		b = binary.AppendVarint(b, int64(t.Renamed))
	}
	return b
}

// decodeDeleted reads what encodeDeleted wrote. The state must have all earlier sections.
func (s *State) decodeDeleted(r *reader, format byte) {
	s.keepsDeleted, s.Undeletions = r.bool(), r.uvarint()
	lastTopic := FirstUserTopic - 1
	for range r.count(9) {
		t := decodeTopic(r, format)
		t.Tiered, t.Inherited, t.Compactable = r.bool(), r.settings(), s.compactable(t)
		if t.ID <= lastTopic || t.ID >= s.NextTopic || s.Topics.At(t.ID) != nil {
			r.fail()
			return
		}
		d := &DeletedTopic{Topic: t, At: id.Timestamp(r.varint()), Version: id.Offset(r.varint())}
		s.Deleted, lastTopic = s.Deleted.With(t.ID, d), t.ID
	}
	for _, p := range s.Purging {
		if s.Deleted.At(p.Topic) != nil {
			r.fail()
		}
	}
	var lastQueue queues.ID
	for range r.count(6) {
		queue, q := queues.ID(r.uvarint()), suspendedQueue{r.string(), id.TopicID(r.uvarint()), r.opening()}
		_, unused := s.QueueConfig(queue)
		if !unused || queue <= lastQueue || s.Queue(q.name) == nil || s.Deleted.At(q.topic) == nil {
			r.fail()
			return
		}
		s.queueIndex.suspended, lastQueue = s.queueIndex.suspended.With(queue, q), queue
	}
	for t := range s.StoredTopics() {
		t.Renamed = id.Timestamp(r.varint()) // no other state shares the topic yet
	}
}

// encodeNames appends what level SafeDeletion records about the names of topics and their users:
//
//	for each of Deleted: vacated bool | by string | readers string: empty, or see readRules.encode
//	  | restarted bool | newest topic uvarint
//	| for each of StoredTopics: reused varint | name tag uvarint
func (s *State) encodeNames(b []byte) []byte {
	for topic, d := range s.Deleted.All() {
		b = appendString(appendString(appendBool(b, s.vacated.At(d.Topic.Name) == topic), d.By), d.readers)
		b = binary.AppendUvarint(appendBool(b, d.Restarted), uint64(d.newestTopic))
	}
	for t := range s.StoredTopics() {
		b = binary.AppendUvarint(binary.AppendVarint(b, int64(t.Reused)), uint64(t.NameTag))
	}
	return b
}

// decodeNames reads what encodeNames wrote, into topics that no other state shares yet.
func (s *State) decodeNames(r *reader) {
	for topic, d := range s.Deleted.All() {
		if name := d.Topic.Name; r.bool() {
			if s.vacated.At(name) != 0 || s.Topic(name) != nil {
				r.fail()
			}
			s.vacated = s.vacated.With(name, topic)
		}
		d.By, d.readers = r.string(), r.string()
		d.Restarted, d.newestTopic = r.bool(), id.TopicID(r.uvarint())
	}
	for t := range s.StoredTopics() {
		t.Reused, t.NameTag = id.Timestamp(r.varint()), uint32(r.within(int64(r.uvarint()), math.MaxUint32))
	}
}
