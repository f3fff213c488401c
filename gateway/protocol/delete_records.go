package protocol

import "troupe/partitions/id"

// EverythingSoFar as DeletePartition.Before deletes every record below the high watermark.
const EverythingSoFar id.Offset = -1

// DeleteRecordsRequest advances the log start offset of partitions, deleting the records below it.
type DeleteRecordsRequest struct {
	Partitions []DeletePartition
	FromSource bool // as in AlterTopicRequest
}

// DeletePartition is the part of a DeleteRecordsRequest for one partition.
type DeletePartition struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	Before    id.Offset // the new log start offset, or EverythingSoFar
}

// DeleteRecordsResponse has the results in the order of the request.
type DeleteRecordsResponse struct {
	Partitions []DeletedRecords
}

// DeletedRecords is the result of DeleteRecords for one partition. LogStart is above the requested
// offset if the log already started there.
type DeletedRecords struct {
	Topic         string
	TopicID       id.TopicID
	Partition     int32
	Err           *Error
	LogStart      id.Offset
	HighWatermark id.Offset
	Term          id.Term
}

// API returns APIDeleteRecords.
func (*DeleteRecordsRequest) API() API { return APIDeleteRecords }

// API returns APIDeleteRecords.
func (*DeleteRecordsResponse) API() API { return APIDeleteRecords }

func (m *DeleteRecordsRequest) layout() []field {
	return []field{listField("partitions", &m.Partitions, MaxPartitions).required(), boolField("from_source", &m.FromSource)}
}

func (m *DeleteRecordsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteRecordsRequest) decode(r *reader) { readStruct(r, m) }

func (m *DeletePartition) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		offsetField("before", &m.Before).required(),
	}
}

func (m *DeleteRecordsResponse) layout() []field {
	return []field{listField("partitions", &m.Partitions, maxResponseItems)}
}

func (m *DeleteRecordsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteRecordsResponse) decode(r *reader) { readStruct(r, m) }

func (m *DeletedRecords) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0),
		errorField(&m.Err),
		offsetField("log_start", &m.LogStart),
		offsetField("high_watermark", &m.HighWatermark),
		uintField("term", &m.Term),
	}
}

func (m *DeletedRecords) setDefaults() { m.LogStart, m.HighWatermark = NoOffset, NoOffset }
