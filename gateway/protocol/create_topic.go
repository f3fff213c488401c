package protocol

import (
	"math"

	"troupe/partitions/id"
)

// DefaultPartitions is the partition count if CreateTopic does not specify one.
const DefaultPartitions = 1

// CreateTopicRequest creates a topic.
type CreateTopicRequest struct {
	Topic      string
	Partitions int32
	Settings   map[string]string // values may have units, as in "max.message.bytes": "1MiB"
}

// CreateTopicResponse describes a new topic, which the responding broker already knows.
type CreateTopicResponse struct {
	Topic      string
	TopicID    id.TopicID
	Partitions int32
	Catalog    id.Offset // the broker's catalog offset; a broker with a lower one may not know the topic yet
}

// API returns APICreateTopic.
func (*CreateTopicRequest) API() API { return APICreateTopic }

// API returns APICreateTopic.
func (*CreateTopicResponse) API() API { return APICreateTopic }

func (m *CreateTopicRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		intField("partitions", &m.Partitions, math.MinInt32),
		settingsField("settings", &m.Settings),
	}
}

func (m *CreateTopicRequest) setDefaults() { m.Partitions = DefaultPartitions }

func (m *CreateTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CreateTopicRequest) decode(r *reader) { readStruct(r, m) }

func (m *CreateTopicResponse) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		intField("partitions", &m.Partitions, 0),
		offsetField("catalog", &m.Catalog),
	}
}

func (m *CreateTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CreateTopicResponse) decode(r *reader) { readStruct(r, m) }
