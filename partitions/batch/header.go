package batch

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"

	"troupe/partitions/id"
)

// A record batch, big endian (Kafka's protocol guide, "Record Batch"):
//
//	 0                8           12          16      17       21            23
//	+----------------+-----------+-----------+-------+--------+-------------+-------------------+
//	| base offset 8  | length 4  | term 4    | magic | crc 4  | attributes 2| last offset delta 4|
//	+----------------+-----------+-----------+-------+--------+-------------+-------------------+
//	 27                  35                43           51       53               57         61
//	+-------------------+-----------------+------------+--------+----------------+----------+---------+
//	| first timestamp 8 | max timestamp 8 | producer 8 | epoch 2| first sequence 4| records 4| records…|
//	+-------------------+-----------------+------------+--------+----------------+----------+---------+
//
// length counts what follows it. crc is the CRC32C of everything from attributes on. attributes: bits 0-2 the codec, bit 3
// append time, bit 4 transactional, bit 5 control; the rest is 0.
const (
	atLength          = 8
	atTerm            = 12
	atMagic           = 16
	atCRC             = 17
	atAttributes      = 21
	atLastOffsetDelta = 23
	atFirstTimestamp  = 27
	atMaxTimestamp    = 35
	atProducer        = 43
	atEpoch           = 51
	atFirstSequence   = 53
	atRecords         = 57

	magic = 2
)

// HeaderSize is the number of bytes before the first record.
const HeaderSize = 61

const (
	attributeCodec         = 7
	attributeAppendTime    = 1 << 3
	attributeTransactional = 1 << 4
	attributeControl       = 1 << 5
	attributesKnown        = attributeCodec | attributeAppendTime | attributeTransactional | attributeControl
)

// NoProducer, NoEpoch and NoSequence are the header values of a batch that is not idempotent.
const (
	NoProducer id.Producer = -1
	NoEpoch    int16       = -1
	NoSequence int32       = -1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header holds the fields that precede a batch's records.
type Header struct {
	BaseOffset      id.Offset
	Length          int32 // bytes after the length field
	Term            int32 // of the leader that appended it (Kafka: partition leader epoch)
	CRC             uint32
	Attributes      int16
	LastOffsetDelta int32
	FirstTimestamp  id.Timestamp
	MaxTimestamp    id.Timestamp
	Producer        id.Producer // NoProducer: not idempotent
	Epoch           int16
	FirstSequence   int32
	Records         int32
}

// Size returns the size of the whole batch in bytes.
func (h Header) Size() int { return int(h.Length) + atTerm }

// NextOffset returns the offset that follows the batch.
func (h Header) NextOffset() id.Offset { return h.BaseOffset + id.Offset(h.LastOffsetDelta) + 1 }

// Codec returns the records' compression codec. It may be unknown; Validate checks that.
func (h Header) Codec() Codec { return Codec(h.Attributes & attributeCodec) }

// AppendTime reports whether every record's timestamp is MaxTimestamp, the time at which the leader
// appended the batch.
func (h Header) AppendTime() bool { return h.Attributes&attributeAppendTime != 0 }

// Idempotent reports whether the batch has a producer ID and sequence numbers.
func (h Header) Idempotent() bool { return h.Producer > 0 }

// Transactional reports whether the batch belongs to a transaction. Markers do.
func (h Header) Transactional() bool { return h.Attributes&attributeTransactional != 0 }

// Control reports whether the batch is a marker, whose record is not for applications.
func (h Header) Control() bool { return h.Attributes&attributeControl != 0 }

// LastSequence returns the sequence number of the last record.
func (h Header) LastSequence() int32 {
	if !h.Idempotent() {
		return NoSequence
	}
	return NextSequence(h.FirstSequence, h.LastOffsetDelta)
}

// NextSequence returns the sequence number n records after s. Sequence numbers wrap from 2^31-1 to
// 0.
func NextSequence(s, n int32) int32 { return int32((int64(s) + int64(n)) & math.MaxInt32) }

// RecordCount returns the number of records in a batch's header, or 0 if b is too short for one.
func RecordCount(b []byte) int {
	if len(b) < HeaderSize {
		return 0
	}
	return int(binary.BigEndian.Uint32(b[atRecords:]))
}

// ParseHeader parses the header of the first batch in b. It checks the magic and that b holds the
// whole batch, but not the checksum or the records. Errors wrap ErrMalformed.
func ParseHeader(b []byte) (Header, error) {
	if len(b) < HeaderSize {
		return Header{}, fmt.Errorf("the batch has only %d bytes, too few for its header: %w", len(b), ErrMalformed)
	}
	if b[atMagic] != magic {
		return Header{}, fmt.Errorf("unsupported magic byte %d: must be %d: %w", b[atMagic], magic, ErrMalformed)
	}
	h := Header{
		BaseOffset:      id.Offset(binary.BigEndian.Uint64(b)),
		Length:          int32(binary.BigEndian.Uint32(b[atLength:])),
		Term:            int32(binary.BigEndian.Uint32(b[atTerm:])),
		CRC:             binary.BigEndian.Uint32(b[atCRC:]),
		Attributes:      int16(binary.BigEndian.Uint16(b[atAttributes:])),
		LastOffsetDelta: int32(binary.BigEndian.Uint32(b[atLastOffsetDelta:])),
		FirstTimestamp:  id.Timestamp(binary.BigEndian.Uint64(b[atFirstTimestamp:])),
		MaxTimestamp:    id.Timestamp(binary.BigEndian.Uint64(b[atMaxTimestamp:])),
		Producer:        id.Producer(binary.BigEndian.Uint64(b[atProducer:])),
		Epoch:           int16(binary.BigEndian.Uint16(b[atEpoch:])),
		FirstSequence:   int32(binary.BigEndian.Uint32(b[atFirstSequence:])),
		Records:         int32(binary.BigEndian.Uint32(b[atRecords:])),
	}
	if h.Length < HeaderSize-atTerm || int64(h.Length)+atTerm > int64(len(b)) {
		return Header{}, fmt.Errorf("invalid batch length %d for %d bytes of data: %w", h.Length, len(b), ErrMalformed)
	}
	if h.LastOffsetDelta < 0 || h.Records < 0 || int64(h.Records) > int64(h.LastOffsetDelta)+1 {
		return Header{}, fmt.Errorf("the record count %d does not match the last offset delta %d: %w",
			h.Records, h.LastOffsetDelta, ErrMalformed)
	}
	return h, nil
}

// Verify parses the header of the first batch in b and verifies the checksum. It is for batches
// that were validated earlier, and come from a disk, a peer or a broker. Errors wrap ErrMalformed
// or ErrChecksum.
func Verify(b []byte) (Header, error) {
	h, err := ParseHeader(b)
	if err != nil {
		return Header{}, err
	}
	if crc := checksum(b[:h.Size()]); crc != h.CRC {
		return Header{}, fmt.Errorf("batch at offset %d: the computed CRC is %08x, but the header has %08x: %w",
			h.BaseOffset, crc, h.CRC, ErrChecksum)
	}
	return h, nil
}

// Stamp writes the base offset and the term in place. Both lie outside the checksum. The batch must have passed
// ParseHeader.
func Stamp(b []byte, base id.Offset, term id.Term) {
	binary.BigEndian.PutUint64(b, uint64(base))
	binary.BigEndian.PutUint32(b[atTerm:], uint32(term))
}

// StampAppendTime makes t the timestamp of every record, in place, and recomputes the checksum. b
// must be exactly one batch that passed ParseHeader.
func StampAppendTime(b []byte, t id.Timestamp) {
	attributes := binary.BigEndian.Uint16(b[atAttributes:])
	binary.BigEndian.PutUint16(b[atAttributes:], attributes|attributeAppendTime)
	binary.BigEndian.PutUint64(b[atMaxTimestamp:], uint64(t))
	binary.BigEndian.PutUint32(b[atCRC:], checksum(b))
}

// StampNewest sets the header's MaxTimestamp in place, and recomputes the checksum. b must be
// exactly one batch that passed ParseHeader.
func StampNewest(b []byte, t id.Timestamp) {
	binary.BigEndian.PutUint64(b[atMaxTimestamp:], uint64(t))
	binary.BigEndian.PutUint32(b[atCRC:], checksum(b))
}

// Hole returns a batch without records that covers the offsets [from, until), so that readers
// continue after it. It covers at most 2^31 offsets.
func Hole(from, until id.Offset) []byte {
	b := make([]byte, HeaderSize)
	binary.BigEndian.PutUint64(b, uint64(from))
	binary.BigEndian.PutUint32(b[atLength:], HeaderSize-atTerm)
	binary.BigEndian.PutUint32(b[atTerm:], math.MaxUint32) // -1: no leader epoch
	b[atMagic] = magic
	binary.BigEndian.PutUint32(b[atLastOffsetDelta:], uint32(min(until-from-1, math.MaxInt32)))
	for at := atFirstTimestamp; at < atRecords; at++ {
		b[at] = 0xff // -1 for the timestamps, producer, epoch and sequence
	}
	binary.BigEndian.PutUint32(b[atCRC:], checksum(b))
	return b
}

func checksum(b []byte) uint32 { return crc32.Checksum(b[atAttributes:], castagnoli) }
