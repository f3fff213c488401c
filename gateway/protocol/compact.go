package protocol

import "troupe/partitions/id"

// CompactRequest asks for partitions of a compacted topic to be compacted now.
type CompactRequest struct {
	Topic      string
	TopicID    id.TopicID // 0 skips the check
	Partitions []int32    // empty means all partitions
}

// CompactResponse is sent when the leaders have accepted the request, before any pass has finished.
type CompactResponse struct {
	TopicID    id.TopicID
	Partitions []CompactedPartition // sorted by partition number
}

// CompactedPartition is the result of Compact for one partition.
type CompactedPartition struct {
	Partition int32
	Err       *Error
	// Point is the offset below which the partition will be compacted, or NoOffset after an error. A
	// replica is done when its CompactionState.End reaches it.
	Point id.Offset
}

// API returns APICompact.
func (*CompactRequest) API() API { return APICompact }

func (m *CompactRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		numbersField("partitions", &m.Partitions),
	}
}

func (m *CompactRequest) encode(w *writer) { w.put(m.layout()) }
func (m *CompactRequest) decode(r *reader) { readStruct(r, m) }

// API returns APICompact.
func (*CompactResponse) API() API { return APICompact }

func (m *CompactResponse) layout() []field {
	return []field{topicIDField(&m.TopicID), listField("partitions", &m.Partitions, maxResponseItems)}
}

func (m *CompactResponse) encode(w *writer) { w.put(m.layout()) }
func (m *CompactResponse) decode(r *reader) { readStruct(r, m) }

func (p *CompactedPartition) layout() []field {
	return []field{intField("partition", &p.Partition, 0), errorField(&p.Err), intField("point", &p.Point, -1)}
}
