package protocol

import (
	"math"

	"troupe/partitions/id"
)

// The limits of requests by key.
const (
	// MaxKeyRecords is the most records that a ReadKeyResponse has.
	MaxKeyRecords = 1000
	// KeyPageBytes is about the most that they take, unless the first is larger.
	KeyPageBytes = 1 << 20
	// MaxIDBytes bounds the value of IDHeader in an AppendKeyRequest.
	MaxIDBytes = 128
)

// IDHeader names the record header that makes an AppendKeyRequest idempotent.
const IDHeader = "troupe.id"

// ReadKeyRequest reads the records of one key, in a topic with the setting key.index.
type ReadKeyRequest struct {
	Topic   string
	TopicID id.TopicID // expected topic id, or 0 for any
	// Era and Partition are those of the response that the offsets are from. An Era of 0 accepts any.
	Era       uint64
	Partition int32
	Key       []byte
	// The records lie between the offsets After and Before, without either. NoOffset sets no bound.
	After, Before id.Offset
	NewestFirst   bool
	Limit         int32 // 0 means MaxKeyRecords
}

// ReadKeyResponse is a page of a key's committed records.
type ReadKeyResponse struct {
	TopicID id.TopicID
	// Era changes when a restore from disk snapshots lets offsets repeat. It is never 0.
	Era       uint64
	Partition int32
	Records   Records
	// Next is the After of the next page, or its Before if the newest come first. It is valid if More is set.
	Next id.Offset
	More bool
	// Current is set if the page reaches the key's newest record, or the key has none. Version is then the offset
	// of that record. In all other cases it is NoOffset.
	Current bool
	Version id.Offset
	// Complete is set if the topic has lost no record after After to a trim, a gap or compaction, and none is misplaced.
	Complete bool
	// Lost is set with Current if the partition has a gap after Version, which may have had newer records of the key.
	Lost bool
	// Misplaced counts the topic's records that no read finds, because their keys belong in other partitions.
	Misplaced int64
}

// AppendKeyRequest appends the records of one key atomically, to a topic with the setting key.index. If the last
// record has IDHeader, and the key has a record with the same value, nothing is appended.
type AppendKeyRequest struct {
	Topic   string
	TopicID id.TopicID // expected topic id, or 0 for any
	// Era and Partition are those of the response that the offsets are from. An Era of 0 accepts any.
	Era       uint64
	Partition int32
	// Batch is a whole RecordBatch v2 without a producer id. All its records have the same key, which is not empty.
	Batch []byte
	// IfVersion, unless it is NoOffset, must be the offset of the key's last record.
	IfVersion id.Offset
	// IfNew requires that the key has no record, or that its last one is a tombstone.
	IfNew bool
	// DeleteKey has the write recorded in the audit log. The batch must be one tombstone, and the topic compacted.
	DeleteKey bool
}

// AppendKeyResponse reports a successful append.
type AppendKeyResponse struct {
	TopicID   id.TopicID
	Era       uint64 // as in ReadKeyResponse
	Partition int32
	Version   id.Offset // the offset of the batch's last record
	Duplicate bool      // an earlier request with the same ID has appended its batch, which ends at Version
}

// DescribeKeyIndexRequest asks about a topic's index by key.
type DescribeKeyIndexRequest struct {
	Topic   string
	TopicID id.TopicID // expected topic id, or 0 for any
}

// DescribeKeyIndexResponse describes the index of each partition's leader, by partition number.
type DescribeKeyIndexResponse struct {
	Partitioner string
	Partitions  []KeyIndexPartition
}

// KeyIndexPartition is the index of one partition.
type KeyIndexPartition struct {
	Err       *Error
	Missing   int64 // offsets that are not indexed yet
	Bytes     int64 // on disk
	Misplaced int64 // records whose key belongs in another partition; unknown unless Missing is 0
}

// API returns APIReadKey.
func (*ReadKeyRequest) API() API { return APIReadKey }

// API returns APIReadKey.
func (*ReadKeyResponse) API() API { return APIReadKey }

// API returns APIAppendKey.
func (*AppendKeyRequest) API() API { return APIAppendKey }

// API returns APIAppendKey.
func (*AppendKeyResponse) API() API { return APIAppendKey }

// API returns APIDescribeKeyIndex.
func (*DescribeKeyIndexRequest) API() API { return APIDescribeKeyIndex }

// API returns APIDescribeKeyIndex.
func (*DescribeKeyIndexResponse) API() API { return APIDescribeKeyIndex }

func (m *ReadKeyRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		uintField("era", &m.Era),
		intField("partition", &m.Partition, 0),
		valueField("key", &m.Key, (*writer).copied, (*reader).text).required(),
		rangeField("after", &m.After, int64(NoOffset), math.MaxInt64-1),
		rangeField("before", &m.Before, int64(NoOffset), math.MaxInt64-1),
		boolField("newest_first", &m.NewestFirst),
		rangeField("limit", &m.Limit, 0, MaxKeyRecords),
	}
}

func (m *ReadKeyRequest) setDefaults()     { m.After, m.Before = NoOffset, NoOffset }
func (m *ReadKeyRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ReadKeyRequest) decode(r *reader) { readStruct(r, m) }

func (m *ReadKeyResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID),
		uintField("era", &m.Era),
		intField("partition", &m.Partition, 0),
		valueField("records", &m.Records, (*writer).records, (*reader).records),
		offsetField("next", &m.Next),
		boolField("more", &m.More),
		boolField("current", &m.Current),
		offsetField("version", &m.Version),
		boolField("complete", &m.Complete),
		boolField("lost", &m.Lost),
		intField("misplaced", &m.Misplaced, 0),
	}
}

func (m *ReadKeyResponse) setDefaults()     { m.Next, m.Version = NoOffset, NoOffset }
func (m *ReadKeyResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ReadKeyResponse) decode(r *reader) { readStruct(r, m) }

func (m *AppendKeyRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		uintField("era", &m.Era),
		intField("partition", &m.Partition, 0),
		valueField("batch", &m.Batch, (*writer).bin, (*reader).bin).required(),
		offsetField("if_version", &m.IfVersion),
		boolField("if_new", &m.IfNew),
		boolField("delete_key", &m.DeleteKey),
	}
}

func (m *AppendKeyRequest) setDefaults()     { m.IfVersion = NoOffset }
func (m *AppendKeyRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AppendKeyRequest) decode(r *reader) { readStruct(r, m) }

func (m *AppendKeyResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID), uintField("era", &m.Era), intField("partition", &m.Partition, 0),
		offsetField("version", &m.Version), boolField("duplicate", &m.Duplicate),
	}
}

func (m *AppendKeyResponse) setDefaults()     { m.Version = NoOffset }
func (m *AppendKeyResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AppendKeyResponse) decode(r *reader) { readStruct(r, m) }

func (m *DescribeKeyIndexRequest) layout() []field {
	return []field{textField("topic", &m.Topic).required(), topicIDField(&m.TopicID)}
}

func (m *DescribeKeyIndexRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeKeyIndexRequest) decode(r *reader) { readStruct(r, m) }

func (m *DescribeKeyIndexResponse) layout() []field {
	return []field{textField("partitioner", &m.Partitioner), listField("partitions", &m.Partitions, maxResponseItems)}
}

func (m *DescribeKeyIndexResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DescribeKeyIndexResponse) decode(r *reader) { readStruct(r, m) }

func (m *KeyIndexPartition) layout() []field {
	return []field{
		errorField(&m.Err), intField("missing", &m.Missing, 0), intField("bytes", &m.Bytes, 0),
		intField("misplaced", &m.Misplaced, 0),
	}
}

// UnusedVersion is a version that no key has. An append with it only finds out whether its ID is a duplicate.
const UnusedVersion id.Offset = math.MaxInt64

// MisplacedKeysError returns the error that replaces "the key has no record" while a topic has misplaced keys.
func MisplacedKeysError(topic string, misplaced int64) *Error {
	return NewError(CodeMisplacedKeys, "topic %.249q may have records of this key that the index cannot find, because "+
		"%d older records are not in the partitions of their keys; set key.index to the partitioner that wrote them, or "+
		"copy the records to a new indexed topic", topic, misplaced)
}
