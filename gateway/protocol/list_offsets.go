package protocol

import "troupe/partitions/id"

// OffsetAt selects which offset of a partition to look up. It is encoded as a string.
type OffsetAt uint8

// The offsets that can be looked up.
const (
	OffsetEarliest OffsetAt = iota // "earliest": the log start
	OffsetLatest                   // "latest": the high watermark, confirmed with a quorum
	OffsetAtTime                   // "time": the first record at or after a time
)

var offsetAtNames = [...]string{"earliest", "latest", "time"}

// String returns the name used on the wire.
func (a OffsetAt) String() string { return offsetAtNames[a] }

// ListOffsetsRequest looks up one offset in each of several partitions.
type ListOffsetsRequest struct {
	Partitions []OffsetPartition
	Isolation  Isolation
}

// OffsetPartition is the part of a ListOffsetsRequest for one partition.
type OffsetPartition struct {
	Topic     string
	TopicID   id.TopicID // expected topic id, or 0 for any
	Partition int32
	At        OffsetAt
	Time      id.Timestamp // for OffsetAtTime
}

// ListOffsetsResponse has the results in the order of the request.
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

func (m *ListOffsetsRequest) layout() []field {
	return []field{
		valueField("isolation", &m.Isolation, writeWord, (*reader).isolation),
		listField("partitions", &m.Partitions, MaxPartitions).required(),
	}
}

func (m *ListOffsetsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListOffsetsRequest) decode(r *reader) { readStruct(r, m) }

func (m *OffsetPartition) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0).required(),
		valueField("at", &m.At, writeWord, (*reader).offsetAt),
		timeField("time", &m.Time),
	}
}

func (m *OffsetPartition) setDefaults() { m.At, m.Time = OffsetLatest, NoTimestamp }

// finish rejects a lookup by time that has no time.
func (m *OffsetPartition) finish(r *reader) {
	r.need(m.At != OffsetAtTime || m.Time != NoTimestamp, "time")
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

func (m *ListOffsetsResponse) layout() []field {
	return []field{listField("partitions", &m.Partitions, maxResponseItems)}
}

func (m *ListOffsetsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListOffsetsResponse) decode(r *reader) { readStruct(r, m) }

func (m *ListedOffset) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		intField("partition", &m.Partition, 0),
		errorField(&m.Err),
		offsetField("offset", &m.Offset),
		timeField("time", &m.Time),
		offsetField("log_start", &m.LogStart),
		offsetField("high_watermark", &m.HighWatermark),
		uintField("term", &m.Term),
		offsetField("stable_offset", &m.StableOffset),
		offsetField("log_end", &m.LogEnd),
	}
}

func (m *ListedOffset) setDefaults() {
	m.Offset, m.Time = NoOffset, NoTimestamp
	m.LogStart, m.HighWatermark, m.LogEnd = NoOffset, NoOffset, NoOffset
}

func (m *ListedOffset) finish(*reader) { defaultEnds(m.HighWatermark, &m.StableOffset, &m.LogEnd) }
