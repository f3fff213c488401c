package protocol

import "troupe/partitions/id"

// OffsetAt says which offset of a partition is asked for. On the wire it is a word.
type OffsetAt uint8

// The offsets that can be asked for.
const (
	OffsetEarliest OffsetAt = iota // "earliest": the log start
	OffsetLatest                   // "latest": the high watermark, confirmed with a quorum
	OffsetAtTime                   // "time": the first record at or after a time
)

var offsetAtNames = [...]string{"earliest", "latest", "time"}

// String returns the word.
func (a OffsetAt) String() string { return offsetAtNames[a] }

// ListOffsetsRequest asks for one offset of each of several partitions.
type ListOffsetsRequest struct {
	Partitions []OffsetPartition
	Isolation  Isolation
}

// OffsetPartition asks one partition.
type OffsetPartition struct {
	Topic     string
	TopicID   id.TopicID // 0: whichever the name means
	Partition int32
	At        OffsetAt
	Time      id.Timestamp // for OffsetAtTime
}

// ListOffsetsResponse answers in the order of the request.
type ListOffsetsResponse struct {
	Partitions []ListedOffset
}

// ListedOffset is the result of an offset lookup in one partition. If no record is at or after the
// requested time, Offset is the high watermark and Time is NoTimestamp. With a DAMAGED error,
// Offset may still be set: a quarantined partition reports it from the data that passed
// verification.
type ListedOffset struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Err       *Error
	Offset    id.Offset
	Time      id.Timestamp // timestamp of the record found, for a lookup by time
	LogStart  id.Offset
	// HighWatermark is the offset after the last record that the request's isolation level can read.
	HighWatermark id.Offset
	// StableOffset is the last stable offset. LogEnd is the offset after the last replicated record or
	// marker. Without transactions, both equal HighWatermark.
	StableOffset, LogEnd id.Offset
	Term                 id.Term
}

// API returns APIListOffsets.
func (*ListOffsetsRequest) API() API { return APIListOffsets }

// API returns APIListOffsets.
func (*ListOffsetsResponse) API() API { return APIListOffsets }

func (m *ListOffsetsRequest) encode(w *writer) {
	w.fields(2)
	w.putStr("isolation", m.Isolation.String())
	w.putList("partitions", len(m.Partitions))
	for _, p := range m.Partitions {
		w.fields(5)
		w.putStr("topic", p.Topic)
		w.putUint("topic_id", uint64(p.TopicID))
		w.putInt("partition", int64(p.Partition))
		w.putStr("at", p.At.String())
		w.putInt("time", int64(p.Time))
	}
}

func (m *ListOffsetsRequest) decode(r *reader) {
	*m = ListOffsetsRequest{}
	listed := false
	r.fields(func(key string) bool {
		switch key {
		case "isolation":
			m.Isolation = r.isolation()
		case "partitions":
			m.Partitions, listed = listOf[OffsetPartition](r, MaxPartitions), true
		default:
			return false
		}
		return true
	})
	r.need(listed, "partitions")
}

func (p *OffsetPartition) decode(r *reader) {
	p.At, p.Time = OffsetLatest, NoTimestamp
	var place requiredPlace
	r.fields(func(key string) bool {
		switch key {
		case "at":
			p.At = r.offsetAt()
		case "time":
			p.Time = r.timestamp()
		default:
			return place.read(r, key, &p.Topic, &p.TopicID, &p.Partition)
		}
		return true
	})
	place.need(r)
	r.need(p.At != OffsetAtTime || p.Time != NoTimestamp, "time")
}

func (r *reader) offsetAt() OffsetAt {
	word := r.str()
	for i, name := range offsetAtNames {
		if word == name {
			return OffsetAt(i)
		}
	}
	r.fail("invalid value %q: must be earliest, latest or time", word)
	return OffsetLatest
}

func (m *ListOffsetsResponse) encode(w *writer) {
	w.fields(1)
	putListOf(w, "partitions", m.Partitions)
}

func (m *ListOffsetsResponse) decode(r *reader) {
	*m = ListOffsetsResponse{}
	r.field("partitions", func() { m.Partitions = listOf[ListedOffset](r, maxAnswers) })
}

func (p *ListedOffset) encode(w *writer) {
	w.fields(11)
	w.putPlace(p.Topic, p.TopicID, p.Partition)
	w.putError(p.Err)
	w.putInt("offset", int64(p.Offset))
	w.putInt("time", int64(p.Time))
	w.putBounds(p.LogStart, p.HighWatermark, p.Term)
	w.putEnds(p.StableOffset, p.LogEnd)
}

func (p *ListedOffset) decode(r *reader) {
	*p = ListedOffset{Offset: NoOffset, Time: NoTimestamp, LogStart: NoOffset, HighWatermark: NoOffset, LogEnd: NoOffset}
	r.fields(func(key string) bool {
		switch key {
		case "error":
			p.Err = r.error()
		case "offset":
			p.Offset = r.offset()
		case "time":
			p.Time = r.timestamp()
		default:
			return r.place(key, &p.Topic, &p.TopicID, &p.Partition) ||
				r.bounds(key, &p.LogStart, &p.HighWatermark, &p.Term) || r.readEnds(key, &p.StableOffset, &p.LogEnd)
		}
		return true
	})
	defaultEnds(p.HighWatermark, &p.StableOffset, &p.LogEnd)
}
