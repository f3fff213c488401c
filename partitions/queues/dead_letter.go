package queues

import (
	"bytes"
	"fmt"
	"strconv"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// The headers of a dead letter, in the order in which they follow the record's own. Their values
// are text. The first six are Kafka's.
const (
	HeaderTopic         = "__dlq.errors.topic"
	HeaderPartition     = "__dlq.errors.partition"
	HeaderOffset        = "__dlq.errors.offset"
	HeaderGroup         = "__dlq.errors.group"
	HeaderDeliveryCount = "__dlq.errors.delivery.count"
	HeaderMessage       = "__dlq.errors.message"
	// HeaderTopicID distinguishes the topic from a later one with the same name.
	HeaderTopicID = "__dlq.errors.topic.id"
	// HeaderQueueID distinguishes the queue from a later one with the same name. It also names the
	// cluster, because a restore keeps the dead letters but assigns other IDs: "CLUSTER-QUEUE", in decimal.
	HeaderQueueID = "__dlq.errors.group.id"
	// HeaderCopy holds a Copy.
	HeaderCopy = "__dlq.errors.copy"
)

// Copy says how much of the original record a dead letter holds.
type Copy string

// The values of HeaderCopy.
const (
	// CopyComplete means that the key, the value and the headers are the original's.
	CopyComplete Copy = "complete"
	// CopyDisabled means that Config.CopyRecords was not set.
	CopyDisabled Copy = "disabled"
	// CopyTooLarge means that the value was left out to fit the dead-letter topic's max.message.bytes
	// or the limit on headers. If that was not enough, so were the headers, and then the key.
	CopyTooLarge Copy = "too-large"
	// CopyDeleted means that retention or compaction had removed the original.
	CopyDeleted Copy = "deleted"
)

// DeadLetter is what the headers of a dead letter say about the original record.
type DeadLetter struct {
	Topic     id.Topic
	TopicID   id.TopicID // 0 in a dead letter that Kafka wrote
	Partition int32
	Offset    id.Offset
	Queue     string
	Cluster   id.Cluster // in which TopicID and QueueID apply; 0 in a dead letter that Kafka wrote
	QueueID   ID
	Count     int16  // deliveries
	Message   string // the worker's reason, or the cause
	Copy      Copy   // empty in a dead letter that Kafka wrote
}

// AppendHeaders appends the dead letter's headers to those of the original record.
func (d *DeadLetter) AppendHeaders(own []batch.RecordHeader) []batch.RecordHeader {
	return append(own,
		batch.RecordHeader{Key: HeaderTopic, Value: []byte(d.Topic)},
		batch.RecordHeader{Key: HeaderPartition, Value: strconv.AppendInt(nil, int64(d.Partition), 10)},
		batch.RecordHeader{Key: HeaderOffset, Value: strconv.AppendInt(nil, int64(d.Offset), 10)},
		batch.RecordHeader{Key: HeaderGroup, Value: []byte(d.Queue)},
		batch.RecordHeader{Key: HeaderDeliveryCount, Value: strconv.AppendInt(nil, int64(d.Count), 10)},
		batch.RecordHeader{Key: HeaderMessage, Value: []byte(d.Message)},
		batch.RecordHeader{Key: HeaderTopicID, Value: strconv.AppendUint(nil, uint64(d.TopicID), 10)},
		batch.RecordHeader{Key: HeaderQueueID, Value: fmt.Appendf(nil, "%d-%d", uint64(d.Cluster), d.QueueID)},
		batch.RecordHeader{Key: HeaderCopy, Value: []byte(d.Copy)},
	)
}

// ParseDeadLetter reads the headers of a record in a dead-letter topic. own is the prefix of headers
// that belongs to the original record. ok is false if the record is not a valid dead letter.
//
// Only the headers from the last HeaderTopic on count, because the original may itself be a dead
// letter, or have headers that imitate one.
func ParseDeadLetter(headers []batch.RecordHeader) (d DeadLetter, own []batch.RecordHeader, ok bool) {
	start := len(headers) - 1
	for start >= 0 && headers[start].Key != HeaderTopic {
		start--
	}
	if start < 0 {
		return DeadLetter{}, nil, false
	}
	d.Partition, d.Offset, ok = -1, -1, true
	number := func(text []byte, bits int) uint64 {
		n, err := strconv.ParseUint(string(text), 10, bits)
		ok = ok && err == nil
		return n
	}
	for _, h := range headers[start:] {
		switch h.Key {
		case HeaderTopic:
			d.Topic = id.Topic(h.Value)
		case HeaderPartition:
			d.Partition = int32(number(h.Value, 31))
		case HeaderOffset:
			d.Offset = id.Offset(number(h.Value, 62)) // leaves room for the end of a Span
		case HeaderGroup:
			d.Queue = string(h.Value)
		case HeaderDeliveryCount:
			d.Count = int16(number(h.Value, 15))
		case HeaderMessage:
			d.Message = string(h.Value)
		case HeaderTopicID:
			d.TopicID = id.TopicID(number(h.Value, 64))
		case HeaderQueueID:
			cluster, queue, _ := bytes.Cut(h.Value, []byte("-"))
			d.Cluster, d.QueueID = id.Cluster(number(cluster, 64)), ID(number(queue, 64))
		case HeaderCopy:
			d.Copy = Copy(h.Value)
		}
	}
	if !ok || d.Topic == "" || d.Queue == "" || d.Partition < 0 || d.Offset < 0 {
		return DeadLetter{}, nil, false
	}
	return d, headers[:start:start], true
}
