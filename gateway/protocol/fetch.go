package protocol

import "troupe/partitions/id"

// Defaults of a fetch.
const (
	DefaultFetchMinBytes   = 1
	DefaultFetchMaxBytes   = 1 << 20
	DefaultFetchWaitMillis = 500
)

// Form selects how a fetch returns records. It is encoded as a string.
type Form uint8

// The forms.
const (
	FormBatch   Form = iota // "batch": whole RecordBatch v2, as they were produced
	FormRecords             // "records": one array per record
)

var formNames = [...]string{"batch", "records"}

// String returns the name used on the wire.
func (f Form) String() string { return formNames[f] }

// FetchRequest reads committed records from partitions. The response is sent as soon as MinBytes
// are available, a partition has an error, or the wait is over.
type FetchRequest struct {
	Partitions []FetchPartition
	MinBytes   int32 // 0 returns at once
	MaxBytes   int32 // limit on the batches of all partitions; one batch is returned however large
	WaitMillis int32
	Form       Form
	Isolation  Isolation
	// Rack makes a broker in that rack serve the fetch from its own replicas, including followers.
	// It returns NOT_LEADER for the other partitions. Brokers in other racks ignore it.
	Rack string
}

// FetchPartition is the part of a FetchRequest for one partition.
type FetchPartition struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	Offset    id.Offset
	MaxBytes  int32 // limit for this partition, or 0 for that of the request
}

// FetchResponse has the results in the order of the request.
type FetchResponse struct {
	Partitions []FetchedPartition
}

// FetchedPartition is the result of a fetch for one partition. A DAMAGED error may come with
// batches or records: a quarantined partition returns the data that passes verification.
type FetchedPartition struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Err       *Error
	LogStart  id.Offset
	// HighWatermark is the offset after the last record that the request's isolation level can read.
	HighWatermark id.Offset
	// StableOffset is the last stable offset. LogEnd is the offset after the last replicated record or
	// marker. Without transactions, both equal HighWatermark.
	StableOffset, LogEnd id.Offset
	Term                 id.Term
	// Batches are whole RecordBatch v2, for FormBatch. The first may begin below the requested
	// offset.
	Batches [][]byte
	// Records begin at the requested offset, for FormRecords.
	Records Records
	// NextOffset is the offset to fetch next. If it is above the requested offset and nothing was
	// returned, there are no records in between: see Gap in PROTOCOL.md.
	NextOffset id.Offset
	// Downloading is set if nothing was returned because a download from tiered storage is running.
	Downloading bool
	// Gaps are all gaps from the requested offset to NextOffset, for FormRecords. With FormBatch,
	// the batches' headers show them.
	Gaps []id.Gap
}

// API returns APIFetch.
func (*FetchRequest) API() API { return APIFetch }

// API returns APIFetch.
func (*FetchResponse) API() API { return APIFetch }

func (m *FetchRequest) encode(w *writer) {
	w.fields(7)
	w.putInt("min_bytes", int64(m.MinBytes))
	w.putInt("max_bytes", int64(m.MaxBytes))
	w.putInt("max_wait_ms", int64(m.WaitMillis))
	w.putStr("form", m.Form.String())
	w.putStr("isolation", m.Isolation.String())
	w.putStr("rack", m.Rack)
	w.putList("partitions", len(m.Partitions))
	for _, p := range m.Partitions {
		w.fields(5)
		w.putStr("topic", p.Topic)
		w.putUint("topic_id", uint64(p.TopicID))
		w.putInt("partition", int64(p.Partition))
		w.putInt("offset", int64(p.Offset))
		w.putInt("max_bytes", int64(p.MaxBytes))
	}
}

func (m *FetchRequest) decode(r *reader) {
	*m = FetchRequest{MinBytes: DefaultFetchMinBytes, MaxBytes: DefaultFetchMaxBytes, WaitMillis: DefaultFetchWaitMillis}
	listed := false
	r.fields(func(key string) bool {
		switch key {
		case "min_bytes":
			m.MinBytes = int32(r.int(0, maxInt32))
		case "max_bytes":
			m.MaxBytes = int32(r.int(0, maxInt32))
		case "max_wait_ms":
			m.WaitMillis = int32(r.int(0, maxInt32))
		case "form":
			m.Form = r.form()
		case "isolation":
			m.Isolation = r.isolation()
		case "rack":
			m.Rack = r.str()
		case "partitions":
			m.Partitions, listed = listOf[FetchPartition](r, MaxPartitions), true
		default:
			return false
		}
		return true
	})
	r.need(listed, "partitions")
}

func (p *FetchPartition) decode(r *reader) {
	var place requiredPartitionKeys
	placed := false
	r.fields(func(key string) bool {
		switch key {
		case "offset":
			p.Offset, placed = id.Offset(r.int(0, maxInt64)), true
		case "max_bytes":
			p.MaxBytes = int32(r.int(0, maxInt32))
		default:
			return place.read(r, key, &p.Topic, &p.TopicID, &p.Partition)
		}
		return true
	})
	place.need(r)
	r.need(placed, "offset")
}

func (r *reader) form() Form {
	word := r.str()
	for i, name := range formNames {
		if word == name {
			return Form(i)
		}
	}
	r.fail("invalid value %q: must be batch or records", word)
	return FormBatch
}

func (m *FetchResponse) encode(w *writer) {
	w.buf.Grow(m.copiedBytes())
	w.fields(1)
	putListOf(w, "partitions", m.Partitions)
}

func (m *FetchResponse) decode(r *reader) {
	*m = FetchResponse{}
	r.field("partitions", func() { m.Partitions = listOf[FetchedPartition](r, maxResponseItems) })
}

// copiedBytes estimates how much of the response goes into a writer's buffer, which would otherwise
// double many times for small batches.
func (m *FetchResponse) copiedBytes() (n int) {
	const partitionBytes, maxBinHeader = 192, 5
	for i := range m.Partitions {
		p := &m.Partitions[i]
		n += partitionBytes + len(p.Topic) + maxBinHeader*len(p.Batches)
		for _, b := range p.Batches {
			if len(b) < spliceFrom {
				n += len(b)
			}
		}
	}
	return n
}

func (p *FetchedPartition) encode(w *writer) {
	n := 12
	if p.Downloading {
		n++
	}
	if len(p.Gaps) > 0 {
		n++
	}
	w.fields(n)
	w.putPartitionKeys(p.Topic, p.TopicID, p.Partition)
	w.putError(p.Err)
	w.putBounds(p.LogStart, p.HighWatermark, p.Term)
	w.putEnds(p.StableOffset, p.LogEnd)
	w.putInt("next_offset", int64(p.NextOffset))
	w.putList("batches", len(p.Batches))
	for _, b := range p.Batches {
		w.bin(b)
	}
	w.putRecords(p.Records)
	if p.Downloading {
		w.putBool("downloading", true)
	}
	if len(p.Gaps) > 0 {
		w.putList("gaps", len(p.Gaps))
		for _, g := range p.Gaps {
			w.put((*gapBody)(&g).layout())
		}
	}
}

func (p *FetchedPartition) decode(r *reader) {
	*p = FetchedPartition{LogStart: NoOffset, HighWatermark: NoOffset, LogEnd: NoOffset, NextOffset: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "error":
			p.Err = r.error()
		case "next_offset":
			p.NextOffset = r.offset()
		case "batches":
			p.Batches = nil
			r.list(maxResponseItems, func(int) { p.Batches = append(p.Batches, r.bin()) })
		case "records":
			p.Records = r.records()
		case "downloading":
			p.Downloading = r.bool()
		case "gaps":
			var gaps id.Gaps
			gapsField(key, &gaps).read(r)
			p.Gaps = gaps
		default:
			return r.partitionKey(key, &p.Topic, &p.TopicID, &p.Partition) ||
				r.bounds(key, &p.LogStart, &p.HighWatermark, &p.Term) || r.readEnds(key, &p.StableOffset, &p.LogEnd)
		}
		return true
	})
	defaultEnds(p.HighWatermark, &p.StableOffset, &p.LogEnd)
}
