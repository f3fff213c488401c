package protocol

import (
	"math"

	"troupe/partitions/id"
)

// AddPartitionsRequest increases a topic's partition count.
type AddPartitionsRequest struct {
	Topic      string
	TopicID    id.TopicID // expected topic id, or 0 for any
	Partitions int32      // the new total
}

// AddPartitionsResponse is sent once the responding broker knows the new partitions.
type AddPartitionsResponse struct {
	TopicID    id.TopicID
	Partitions int32
	Catalog    id.Offset // the broker's catalog offset; a broker with a lower one may not know the partitions yet
}

// API returns APIAddPartitions.
func (*AddPartitionsRequest) API() API { return APIAddPartitions }

// API returns APIAddPartitions.
func (*AddPartitionsResponse) API() API { return APIAddPartitions }

func (m *AddPartitionsRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partitions", &m.Partitions, math.MinInt32).required(),
	}
}

func (m *AddPartitionsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AddPartitionsRequest) decode(r *reader) { readStruct(r, m) }

func (m *AddPartitionsResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID),
		intField("partitions", &m.Partitions, 0),
		offsetField("catalog", &m.Catalog),
	}
}

func (m *AddPartitionsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AddPartitionsResponse) decode(r *reader) { readStruct(r, m) }
