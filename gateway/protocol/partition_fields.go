package protocol

import "troupe/partitions/id"

// place reads a field that tells which partition a part of a frame is about. False: the field is another one.
func (r *reader) place(key string, topic *string, topicID *id.TopicID, partition *int32) bool {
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

// requiredPlace is place for a request, where topic and partition must be there.
type requiredPlace struct{ named, numbered bool }

func (p *requiredPlace) read(r *reader, key string, topic *string, topicID *id.TopicID, partition *int32) bool {
	p.named = p.named || key == "topic"
	p.numbered = p.numbered || key == "partition"
	return r.place(key, topic, topicID, partition)
}

// need refuses the request where one of them is missing.
func (p *requiredPlace) need(r *reader) {
	r.need(p.named, "topic")
	r.need(p.numbered, "partition")
}

// bounds reads a field that tells where a partition's log begins and ends for clients, and in which term. False: the field is another one.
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

// putPlace writes the fields that place reads.
func (w *writer) putPlace(topic string, topicID id.TopicID, partition int32) {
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
