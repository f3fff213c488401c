package batch

import (
	"encoding/binary"
	"fmt"
	"math"

	"troupe/partitions/id"
)

// Packer builds a batch from records of stored batches, for log compaction. The records keep their
// offsets, timestamps, keys, values and headers, so offsets may be missing between them. The batch
// has no producer, and ends with its last record. The zero value is ready to use. It is not safe
// for concurrent use.
type Packer struct {
	compressor Compressor
	buf        []byte // space for the header, then the records
	packed     []byte // the compressed batch
	header     Header
}

// Begin starts a batch at a base offset, with the codec, term and timestamp type of source.
func (p *Packer) Begin(base id.Offset, source *Header) {
	var header [HeaderSize]byte
	p.buf = append(p.buf[:0], header[:]...)
	p.header = Header{
		BaseOffset: base, Term: source.Term, Attributes: source.Attributes & (attributeCodec | attributeAppendTime),
	}
}

// Empty reports whether no record was added since Begin or Finish.
func (p *Packer) Empty() bool { return p.header.Records == 0 }

// Accepts reports whether a record from the batch source can join the records that were added, in
// a batch of at most maxBytes before compression.
func (p *Packer) Accepts(source *Header, r *RawRecord, maxBytes int) bool {
	const maxRecordOverhead = 21 // length, attributes and both deltas
	h := &p.header
	return source.Term == h.Term && source.Attributes&(attributeCodec|attributeAppendTime) == h.Attributes &&
		(!h.AppendTime() || r.Timestamp == h.MaxTimestamp) &&
		r.Offset-h.BaseOffset <= math.MaxInt32 && len(p.buf)+maxRecordOverhead+len(r.Fields) <= maxBytes
}

// Add copies a record into the batch. Its offset must be above the previous record's, and less than
// 2^31 above the base offset.
func (p *Packer) Add(r *RawRecord) {
	h := &p.header
	if h.Records == 0 {
		h.FirstTimestamp, h.MaxTimestamp = r.Timestamp, r.Timestamp
	}
	h.MaxTimestamp = max(h.MaxTimestamp, r.Timestamp)
	h.LastOffsetDelta = int32(r.Offset - h.BaseOffset)
	h.Records++
	timestampDelta, offsetDelta := int64(r.Timestamp-h.FirstTimestamp), int64(h.LastOffsetDelta)
	buf := appendVarint(p.buf, int64(1+varintSize(timestampDelta)+varintSize(offsetDelta)+len(r.Fields)))
	buf = appendVarint(append(buf, 0), timestampDelta)
	p.buf = append(appendVarint(buf, offsetDelta), r.Fields...)
}

// Finish returns the batch, which must not be empty. The bytes are valid until the next Begin.
func (p *Packer) Finish() ([]byte, error) {
	h, out := p.header, p.buf
	p.header.Records = 0
	if h.Codec() != None {
		packed, err := p.compressor.compress(append(p.packed[:0], out[:HeaderSize]...), h.Codec(), out[HeaderSize:])
		if err != nil {
			return nil, fmt.Errorf("cannot build the batch at offset %d: %w", h.BaseOffset, err)
		}
		out, p.packed = packed, packed
	}
	be := binary.BigEndian
	be.PutUint64(out, uint64(h.BaseOffset))
	be.PutUint32(out[atLength:], uint32(len(out)-atTerm))
	be.PutUint32(out[atTerm:], uint32(h.Term))
	out[atMagic] = magic
	be.PutUint16(out[atAttributes:], uint16(h.Attributes))
	be.PutUint32(out[atLastOffsetDelta:], uint32(h.LastOffsetDelta))
	be.PutUint64(out[atFirstTimestamp:], uint64(h.FirstTimestamp))
	be.PutUint64(out[atMaxTimestamp:], uint64(h.MaxTimestamp))
	be.PutUint32(out[atRecords:], uint32(h.Records))
	ClearProducer(out)
	return out, nil
}

// ClearProducer removes the producer id, epoch, sequence and transactional attribute from a batch,
// in place, and updates its checksum. b must be exactly one batch, and not a marker.
func ClearProducer(b []byte) {
	for at := atProducer; at < atRecords; at++ {
		b[at] = 0xff
	}
	setAttributes(b, int16(binary.BigEndian.Uint16(b[atAttributes:]))&^attributeTransactional)
}
