package protocol

import (
	"math"

	"troupe/partitions/id"
)

// AddPartitionsRequest asks for more partitions of a topic.
type AddPartitionsRequest struct {
	Topic      string
	TopicID    id.TopicID // the life of the name that is meant; 0: whichever there is
	Partitions int32      // in all, those included that there are
}

// AddPartitionsResponse answers once the broker asked knows the partitions.
type AddPartitionsResponse struct {
	TopicID    id.TopicID
	Partitions int32
	Catalog    id.Offset // how far the broker that answers knows the catalog: whoever knows less may not know the partitions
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
