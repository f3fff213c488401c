package protocol

import (
	"math"

	"troupe/partitions/id"
)

// Defaults and limits of Acquire and Acknowledge.
const (
	DefaultAcquireRecords = 1
	// MaxAcquireRecords bounds AcquireRequest.MaxRecords.
	MaxAcquireRecords = 10_000
	// MaxAcks is how many acknowledgements one request may carry.
	MaxAcks = 10_000
)

// AckType is what a worker reports about records. It is encoded as a string.
type AckType uint8

// The types of acknowledgements.
const (
	AckAccept  AckType = iota // "accept": the records are finished
	AckRelease                // "release": retry them after a delay, up to the delivery limit
	AckReject                 // "reject": stop delivering them, and write their dead letters
	AckRenew                  // "renew": restart the lock's duration
	AckReturn                 // "return": no handler has seen them, so the delivery does not count
)

var ackTypeNames = []string{"accept", "release", "reject", "renew", "return"}

// String returns the name used on the wire.
func (t AckType) String() string { return ackTypeNames[t] }

// Ack acknowledges Count consecutive records of one delivery. It applies to all of them or to none.
type Ack struct {
	Topic     string
	Partition int32
	// QueueID and Lock are those of the Delivery.
	QueueID, Lock uint64
	Offset        id.Offset
	Count         int32 // at least 1
	Type          AckType
	DelayMillis   int64  // replaces the back-off of an AckRelease, if it is positive
	Reason        string // goes into the dead letter, if the acknowledgement causes one
}

// AckResult is the result of one Ack.
type AckResult struct {
	Err *Error
	// LockMillis is how long the lock lasts after a successful AckRenew.
	LockMillis int64
	// DeliveryLimit is the queue's delivery limit, for an AckRelease. A record that is released after
	// that many deliveries is exhausted, and is not retried. Older brokers leave it 0.
	DeliveryLimit int32
}

// AcquireRequest applies acknowledgements, and then locks records of a queue. The response comes as
// soon as there is one record, or when the wait is over. The first request creates the queue.
type AcquireRequest struct {
	Queue  string
	Topics []string // empty: all that the queue reads
	Acks   []Ack    // in any order
	// Existing makes the request fail with CodeUnknownQueue instead of creating the queue or adding
	// topics to it. Otherwise a waiting worker would bring a deleted queue back.
	Existing   bool
	MaxRecords int32 // over all partitions; never exceeded. 0 only opens and starts the queue.
	MaxBytes   int32 // of stored batches; 0: the broker's limit. One record is returned however large.
	WaitMillis int32
}

// AcquireResponse holds the locked records.
type AcquireResponse struct {
	Acks []AckResult // in the order of the request
	// Deliveries lists only the partitions that have records or an error.
	Deliveries []Delivery
	// Err is set if a broker limit prevented it from returning records. Acks is still valid.
	Err *Error
}

// Delivery is the records that one partition has locked for a request, or that partition's error.
type Delivery struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Err       *Error
	// QueueID identifies the queue in this topic; it changes if either is deleted and created again.
	// Lock identifies the delivery. Acknowledgements repeat both.
	QueueID, Lock uint64
	LockMillis    int64
	Acquired      []AcquiredRecords // in ascending order
	// Batches are RecordBatch v2 in ascending order, with a record for every acquired offset. They may
	// hold other records too, which the client must skip.
	Batches [][]byte
	// Suspect is set for a record that may have killed earlier workers, and has few deliveries left.
	// The worker should hold no other record while it runs this one.
	Suspect bool
}

// AcquiredRecords is Count consecutive records that were delivered equally often.
type AcquiredRecords struct {
	Offset     id.Offset
	Count      int32
	Deliveries int32 // 1 for the first delivery
}

// AcknowledgeRequest applies acknowledgements.
type AcknowledgeRequest struct {
	Queue string
	Acks  []Ack // in any order
}

// AcknowledgeResponse has the results in the order of the request.
type AcknowledgeResponse struct {
	Acks []AckResult
}

// API returns APIAcquire.
func (*AcquireRequest) API() API { return APIAcquire }

// API returns APIAcquire.
func (*AcquireResponse) API() API { return APIAcquire }

// API returns APIAcknowledge.
func (*AcknowledgeRequest) API() API { return APIAcknowledge }

// API returns APIAcknowledge.
func (*AcknowledgeResponse) API() API { return APIAcknowledge }

// These messages are sent for every few records, so they have handwritten codecs (see layout.go).

func (m *AcquireRequest) encode(w *writer) {
	w.fields(7)
	w.putStr("queue", m.Queue)
	w.putBool("existing", m.Existing)
	w.putStrings("topics", m.Topics)
	putListOf(w, "acks", m.Acks)
	w.putInt("max_records", int64(m.MaxRecords))
	w.putInt("max_bytes", int64(m.MaxBytes))
	w.putInt("max_wait_ms", int64(m.WaitMillis))
}

func (m *AcquireRequest) decode(r *reader) {
	*m = AcquireRequest{MaxRecords: DefaultAcquireRecords, WaitMillis: DefaultFetchWaitMillis}
	named := false
	r.fields(func(key string) bool {
		switch key {
		case "queue":
			m.Queue, named = r.str(), true
		case "topics":
			m.Topics = r.strings(MaxTopics)
		case "acks":
			m.Acks = listOf[Ack](r, MaxAcks)
		case "existing":
			m.Existing = r.bool()
		case "max_records":
			m.MaxRecords = int32(r.int(0, MaxAcquireRecords))
		case "max_bytes":
			m.MaxBytes = int32(r.int(0, maxInt32))
		case "max_wait_ms":
			m.WaitMillis = int32(r.int(0, maxInt32))
		default:
			return false
		}
		return true
	})
	r.need(named, "queue")
}

func (m *AcquireResponse) encode(w *writer) {
	w.fields(3)
	putListOf(w, "acks", m.Acks)
	putListOf(w, "deliveries", m.Deliveries)
	w.putError(m.Err)
}

func (m *AcquireResponse) decode(r *reader) {
	*m = AcquireResponse{}
	r.fields(func(key string) bool {
		switch key {
		case "acks":
			m.Acks = listOf[AckResult](r, MaxAcks)
		case "deliveries":
			m.Deliveries = listOf[Delivery](r, maxResponseItems)
		case "error":
			m.Err = r.error()
		default:
			return false
		}
		return true
	})
}

func (m *AcknowledgeRequest) encode(w *writer) {
	w.fields(2)
	w.putStr("queue", m.Queue)
	putListOf(w, "acks", m.Acks)
}

func (m *AcknowledgeRequest) decode(r *reader) {
	*m = AcknowledgeRequest{}
	named := false
	r.fields(func(key string) bool {
		switch key {
		case "queue":
			m.Queue, named = r.str(), true
		case "acks":
			m.Acks = listOf[Ack](r, MaxAcks)
		default:
			return false
		}
		return true
	})
	r.need(named, "queue")
}

func (m *AcknowledgeResponse) encode(w *writer) {
	w.fields(1)
	putListOf(w, "acks", m.Acks)
}

func (m *AcknowledgeResponse) decode(r *reader) {
	*m = AcknowledgeResponse{}
	r.field("acks", func() { m.Acks = listOf[AckResult](r, MaxAcks) })
}

func (a *Ack) encode(w *writer) {
	w.fields(9)
	w.putStr("topic", a.Topic)
	w.putInt("partition", int64(a.Partition))
	w.putUint("queue_id", a.QueueID)
	w.putUint("lock", a.Lock)
	w.putInt("offset", int64(a.Offset))
	w.putInt("count", int64(a.Count))
	w.putStr("type", a.Type.String())
	w.putInt("delay_ms", a.DelayMillis)
	w.putStr("reason", a.Reason)
}

func (a *Ack) decode(r *reader) {
	*a = Ack{Count: 1, Offset: NoOffset, Partition: -1}
	typed := false
	r.fields(func(key string) bool {
		switch key {
		case "topic":
			a.Topic = r.str()
		case "partition":
			a.Partition = r.partition()
		case "queue_id":
			a.QueueID = r.uint(math.MaxUint64)
		case "lock":
			a.Lock = r.uint(math.MaxUint64)
		case "offset":
			a.Offset = id.Offset(r.int(0, maxInt64-MaxAcquireRecords))
		case "count":
			a.Count = int32(r.int(1, MaxAcquireRecords))
		case "type":
			a.Type, typed = AckType(r.oneOf(ackTypeNames)), true
		case "delay_ms":
			a.DelayMillis = r.int(0, maxInt64)
		case "reason":
			a.Reason = r.str()
		default:
			return false
		}
		return true
	})
	r.need(a.Topic != "", "topic")
	r.need(a.Partition >= 0, "partition")
	r.need(a.QueueID != 0, "queue_id")
	r.need(a.Lock != 0, "lock")
	r.need(a.Offset >= 0, "offset")
	r.need(typed, "type")
}

func (a *AckResult) encode(w *writer) {
	w.fields(3)
	w.putError(a.Err)
	w.putInt("lock_ms", a.LockMillis)
	w.putInt("delivery_limit", int64(a.DeliveryLimit))
}

func (a *AckResult) decode(r *reader) {
	r.fields(func(key string) bool {
		switch key {
		case "error":
			a.Err = r.error()
		case "lock_ms":
			a.LockMillis = r.int(0, maxInt64)
		case "delivery_limit":
			a.DeliveryLimit = int32(r.int(0, maxInt32))
		default:
			return false
		}
		return true
	})
}

func (d *Delivery) encode(w *writer) {
	w.fields(10)
	w.putPartitionKeys(d.Topic, d.TopicID, d.Partition)
	w.putError(d.Err)
	w.putUint("queue_id", d.QueueID)
	w.putUint("lock", d.Lock)
	w.putInt("lock_ms", d.LockMillis)
	putListOf(w, "acquired", d.Acquired)
	w.putList("batches", len(d.Batches))
	for _, b := range d.Batches {
		w.bin(b)
	}
	w.putBool("suspect", d.Suspect)
}

func (d *Delivery) decode(r *reader) {
	r.fields(func(key string) bool {
		switch key {
		case "error":
			d.Err = r.error()
		case "queue_id":
			d.QueueID = r.uint(math.MaxUint64)
		case "lock":
			d.Lock = r.uint(math.MaxUint64)
		case "lock_ms":
			d.LockMillis = r.int(0, maxInt64)
		case "suspect":
			d.Suspect = r.bool()
		case "acquired":
			d.Acquired = listOf[AcquiredRecords](r, MaxAcquireRecords)
		case "batches":
			d.Batches = nil
			r.list(maxResponseItems, func(int) { d.Batches = append(d.Batches, r.bin()) })
		default:
			return r.partitionKey(key, &d.Topic, &d.TopicID, &d.Partition)
		}
		return true
	})
}

func (a *AcquiredRecords) encode(w *writer) {
	w.fields(3)
	w.putInt("offset", int64(a.Offset))
	w.putInt("count", int64(a.Count))
	w.putInt("deliveries", int64(a.Deliveries))
}

func (a *AcquiredRecords) decode(r *reader) {
	r.fields(func(key string) bool {
		switch key {
		case "offset":
			a.Offset = id.Offset(r.int(0, maxInt64-MaxAcquireRecords))
		case "count":
			a.Count = int32(r.int(0, MaxAcquireRecords))
		case "deliveries":
			a.Deliveries = int32(r.int(0, maxInt32))
		default:
			return false
		}
		return true
	})
}
