package protocol

import "troupe/partitions/id"

// partitionKey reads the value of a key that identifies a partition. It returns false for other
// keys.
func (r *reader) partitionKey(key string, topic *string, topicID *id.TopicID, partition *int32) bool {
	switch key {
	case "topic":
		*topic = r.str()
	case "topic_id":
		*topicID = r.topicID()
	case "partition":
		*partition = r.partition()
	default:
		return false
	}
	return true
}

// requiredPartitionKeys is partitionKey for a request, where topic and partition are required.
type requiredPartitionKeys struct{ named, numbered bool }

func (p *requiredPartitionKeys) read(r *reader, key string, topic *string, topicID *id.TopicID, partition *int32) bool {
	p.named = p.named || key == "topic"
	p.numbered = p.numbered || key == "partition"
	return r.partitionKey(key, topic, topicID, partition)
}

// need fails the reader if topic or partition was missing.
func (p *requiredPartitionKeys) need(r *reader) {
	r.need(p.named, "topic")
	r.need(p.numbered, "partition")
}

// bounds reads the value of log_start, high_watermark or term. It returns false for other keys.
func (r *reader) bounds(key string, logStart, highWatermark *id.Offset, term *id.Term) bool {
	switch key {
	case "log_start":
		*logStart = r.offset()
	case "high_watermark":
		*highWatermark = r.offset()
	case "term":
		*term = r.term()
	default:
		return false
	}
	return true
}

// putPartitionKeys writes the keys that partitionKey reads.
func (w *writer) putPartitionKeys(topic string, topicID id.TopicID, partition int32) {
	w.putStr("topic", topic)
	w.putUint("topic_id", uint64(topicID))
	w.putInt("partition", int64(partition))
}

// putBounds writes the fields that bounds reads.
func (w *writer) putBounds(logStart, highWatermark id.Offset, term id.Term) {
	w.putInt("log_start", int64(logStart))
	w.putInt("high_watermark", int64(highWatermark))
	w.putUint("term", uint64(term))
}
