package protocol

import "troupe/partitions/id"

// EverythingSoFar as DeletePartition.Before deletes every record below the high watermark.
const EverythingSoFar id.Offset = -1

// DeleteRecordsRequest asks for the log start of several partitions to move up: what lies below is deleted.
type DeleteRecordsRequest struct {
	Partitions []DeletePartition
}

// DeletePartition asks one partition.
type DeletePartition struct {
	Topic     string
	TopicID   id.TopicID // 0: whichever the name means
	Partition int32
	Before    id.Offset // the new log start; EverythingSoFar
}

// DeleteRecordsResponse answers in the order of the request.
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

func (m *DeleteRecordsRequest) encode(w *writer) {
	w.fields(1)
	w.putList("partitions", len(m.Partitions))
	for _, p := range m.Partitions {
		w.fields(4)
		w.putStr("topic", p.Topic)
		w.putUint("topic_id", uint64(p.TopicID))
		w.putInt("partition", int64(p.Partition))
		w.putInt("before", int64(p.Before))
	}
}

func (m *DeleteRecordsRequest) decode(r *reader) {
	*m = DeleteRecordsRequest{}
	listed := false
	r.field("partitions", func() { m.Partitions, listed = listOf[DeletePartition](r, MaxPartitions), true })
	r.need(listed, "partitions")
}

func (p *DeletePartition) decode(r *reader) {
	var place requiredPlace
	bounded := false
	r.fields(func(key string) bool {
		switch key {
		case "before":
			p.Before, bounded = r.offset(), true
		default:
			return place.read(r, key, &p.Topic, &p.TopicID, &p.Partition)
		}
		return true
	})
	place.need(r)
	r.need(bounded, "before")
}

func (m *DeleteRecordsResponse) encode(w *writer) {
	w.fields(1)
	putListOf(w, "partitions", m.Partitions)
}

func (m *DeleteRecordsResponse) decode(r *reader) {
	*m = DeleteRecordsResponse{}
	r.field("partitions", func() { m.Partitions = listOf[DeletedRecords](r, maxAnswers) })
}

func (p *DeletedRecords) encode(w *writer) {
	w.fields(7)
	w.putPlace(p.Topic, p.TopicID, p.Partition)
	w.putError(p.Err)
	w.putBounds(p.LogStart, p.HighWatermark, p.Term)
}

func (p *DeletedRecords) decode(r *reader) {
	*p = DeletedRecords{LogStart: NoOffset, HighWatermark: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "error":
			p.Err = r.error()
		default:
			return r.place(key, &p.Topic, &p.TopicID, &p.Partition) || r.bounds(key, &p.LogStart, &p.HighWatermark, &p.Term)
		}
		return true
	})
}
