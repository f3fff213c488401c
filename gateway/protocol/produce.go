package protocol

import "troupe/partitions/id"

// Acks selects when a produce request is acknowledged. The values are the same as Kafka's.
type Acks int8

// The acks.
const (
	AcksQuorum Acks = -1 // durable on a majority of the replicas; the default, and required for idempotence
	AcksNone   Acks = 0  // validated by the broker; the response has no offset
	AcksLeader Acks = 1  // durable on the leader
)

// ProduceRequest appends record batches to partitions of one topic. The requests of one connection
// are appended to each partition in the order in which they were sent.
type ProduceRequest struct {
	Topic      string
	TopicID    id.TopicID // expected topic id, or 0 for any
	Acks       Acks
	Partitions []ProducePartition
	// TransactionalID adds the batches to that id's transaction, and opens one if necessary. It must
	// be set if and only if the batches are transactional.
	TransactionalID string
	// DeleteKey has the write recorded in the audit log. Each partition's Records must be one tombstone.
	DeleteKey bool
}

// ProducePartition is the data for one partition: Batch, or Records if Batch is nil.
type ProducePartition struct {
	Partition int32
	// Batch is a whole RecordBatch v2.
	Batch []byte
	// Records become one batch, uncompressed and without a producer id.
	Records Records
	// ExpectEnd makes the append conditional on the partition's end offset. NoOffset sets no
	// condition.
	ExpectEnd id.Offset
}

// ProduceResponse has the results in the order of the request.
type ProduceResponse struct {
	TopicID    id.TopicID
	Partitions []ProducedPartition
}

// ProducedPartition is the result for one batch.
type ProducedPartition struct {
	Partition     int32
	Err           *Error
	BaseOffset    id.Offset // of its first record; NoOffset after an error and with AcksNone
	AppendTime    id.Timestamp
	LogStart      id.Offset
	HighWatermark id.Offset
	Term          id.Term
	Duplicate     bool // appended by an earlier send, at BaseOffset
}

// API returns APIProduce.
func (*ProduceRequest) API() API { return APIProduce }

// API returns APIProduce.
func (*ProduceResponse) API() API { return APIProduce }

func (m *ProduceRequest) encode(w *writer) {
	n := 4
	if m.DeleteKey {
		n++
	}
	if m.TransactionalID == "" {
		w.fields(n)
	} else {
		w.fields(n + 1)
		w.putStr("transactional_id", m.TransactionalID)
	}
	if m.DeleteKey {
		w.putBool("delete_key", true)
	}
	w.putStr("topic", m.Topic)
	w.putUint("topic_id", uint64(m.TopicID))
	w.putInt("acks", int64(m.Acks))
	putListOf(w, "partitions", m.Partitions)
}

func (m *ProduceRequest) decode(r *reader) {
	*m = ProduceRequest{Acks: AcksQuorum}
	named, listed := false, false
	r.fields(func(key string) bool {
		switch key {
		case "topic":
			m.Topic, named = r.str(), true
		case "topic_id":
			m.TopicID = r.topicID()
		case "transactional_id":
			m.TransactionalID = r.str()
		case "delete_key":
			m.DeleteKey = r.bool()
		case "acks":
			m.Acks = Acks(r.int(-1, 1))
		case "partitions":
			m.Partitions, listed = listOf[ProducePartition](r, MaxPartitions), true
		default:
			return false
		}
		return true
	})
	r.need(named, "topic")
	r.need(listed, "partitions")
}

func (p *ProducePartition) encode(w *writer) {
	w.fields(3)
	w.putInt("partition", int64(p.Partition))
	w.putInt("expect_end_offset", int64(p.ExpectEnd))
	if p.Batch != nil {
		w.putBin("batch", p.Batch)
	} else {
		w.putRecords(p.Records)
	}
}

func (p *ProducePartition) decode(r *reader) {
	*p = ProducePartition{ExpectEnd: NoOffset}
	numbered, batch, records := false, false, false
	r.fields(func(key string) bool {
		switch key {
		case "partition":
			p.Partition, numbered = r.partition(), true
		case "batch":
			p.Batch, batch = r.bin(), true
		case "records":
			p.Records, records = r.records(), true
		case "expect_end_offset":
			p.ExpectEnd = r.offset()
		default:
			return false
		}
		return true
	})
	r.need(numbered, "partition")
	if r.err == nil && batch == records {
		r.fail("must have either batch or records, but not both")
	}
}

func (m *ProduceResponse) encode(w *writer) {
	w.fields(2)
	w.putUint("topic_id", uint64(m.TopicID))
	putListOf(w, "partitions", m.Partitions)
}

func (m *ProduceResponse) decode(r *reader) {
	*m = ProduceResponse{}
	r.fields(func(key string) bool {
		switch key {
		case "topic_id":
			m.TopicID = r.topicID()
		case "partitions":
			m.Partitions = listOf[ProducedPartition](r, maxResponseItems)
		default:
			return false
		}
		return true
	})
}

func (p *ProducedPartition) encode(w *writer) {
	w.fields(8)
	w.putInt("partition", int64(p.Partition))
	w.putError(p.Err)
	w.putInt("base_offset", int64(p.BaseOffset))
	w.putInt("append_time", int64(p.AppendTime))
	w.putBounds(p.LogStart, p.HighWatermark, p.Term)
	w.putBool("duplicate", p.Duplicate)
}

func (p *ProducedPartition) decode(r *reader) {
	*p = ProducedPartition{BaseOffset: NoOffset, AppendTime: NoTimestamp, LogStart: NoOffset, HighWatermark: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "partition":
			p.Partition = r.partition()
		case "error":
			p.Err = r.error()
		case "base_offset":
			p.BaseOffset = r.offset()
		case "append_time":
			p.AppendTime = r.timestamp()
		case "duplicate":
			p.Duplicate = r.bool()
		default:
			return r.bounds(key, &p.LogStart, &p.HighWatermark, &p.Term)
		}
		return true
	})
}
