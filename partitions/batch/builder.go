package batch

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"
	"math"

	"troupe/partitions/id"
)

// Builder builds a batch record by record in a reused buffer, so appending allocates only when the
// buffer grows. It is not safe for concurrent use.
type Builder struct {
	codec      Codec
	compressor *Compressor // created by the first Build that needs it, unless shared
	buf        []byte      // space for the header, then the encoded records
	packed     []byte      // the compressed batch
	count      int32
	first      id.Timestamp // of the first record
	newest     id.Timestamp
}

// NewBuilder returns an empty builder that compresses with codec.
func NewBuilder(codec Codec) *Builder {
	return &Builder{codec: codec, buf: make([]byte, HeaderSize, 1024)}
}

// Clone returns a builder with a copy of the records. A result of b.Build stays valid as long as b
// itself is not used.
func (b *Builder) Clone() *Builder {
	c := *b
	c.buf, c.packed = bytes.Clone(b.buf), nil
	return &c
}

// ShareCompressor makes the builder use c. Builders that share c must not build concurrently.
func (b *Builder) ShareCompressor(c *Compressor) { b.compressor = c }

// Count returns the number of records so far.
func (b *Builder) Count() int { return int(b.count) }

// Size returns the uncompressed size of the batch so far, including the header.
func (b *Builder) Size() int { return len(b.buf) }

// RecordBound returns an upper bound on the bytes that a record adds to a batch.
func RecordBound(key, value []byte, headers []RecordHeader) int {
	// At most 5 bytes for the length, 1 for attributes, 10 and 5 for the deltas, and 5 for the
	// header count.
	return 26 + payloadSize(key, value, headers)
}

func payloadSize(key, value []byte, headers []RecordHeader) int {
	n := bytesSize(key) + bytesSize(value)
	for i := range headers {
		n += varintSize(int64(len(headers[i].Key))) + len(headers[i].Key) + bytesSize(headers[i].Value)
	}
	return n
}

// Append adds a copy of a record. The caller must keep the batch below 2 GiB, using Size and
// RecordBound.
func (b *Builder) Append(t id.Timestamp, key, value []byte, headers []RecordHeader) {
	if b.count == 0 {
		b.first, b.newest = t, t
	}
	b.newest = max(b.newest, t)
	timestampDelta, offsetDelta, count := int64(t-b.first), int64(b.count), int64(len(headers))
	size := 1 + varintSize(timestampDelta) + varintSize(offsetDelta) + varintSize(count) + payloadSize(key, value, headers)

	buf := appendVarint(b.buf, int64(size))
	buf = append(buf, 0)
	buf = appendVarint(buf, timestampDelta)
	buf = appendVarint(buf, offsetDelta)
	buf = appendBytes(buf, key)
	buf = appendBytes(buf, value)
	buf = appendVarint(buf, count)
	for i := range headers {
		buf = appendVarint(buf, int64(len(headers[i].Key)))
		buf = append(buf, headers[i].Key...)
		buf = appendBytes(buf, headers[i].Value)
	}
	b.buf = buf
	b.count++
}

// Records iterates over the appended records in order. A record, with its slices and headers, is
// valid until the next one. Nothing may be appended during the iteration.
func (b *Builder) Records() iter.Seq[*Record] {
	return func(yield func(*Record) bool) {
		var (
			v    view
			r    Record
			body = b.buf[HeaderSize:]
		)
		for range b.count {
			body, _ = readRecord(body, &v)
			r.Offset, r.Timestamp = id.Offset(v.offsetDelta), b.first+id.Timestamp(v.timestampDelta)
			r.Key, r.Value, r.Headers = v.key, v.value, v.appendHeaders(r.Headers[:0])
			if !yield(&r) {
				return
			}
		}
	}
}

// Build returns the batch, with base offset 0 and term 0, which the leader stamps later. Pass
// NoProducer, NoEpoch and NoSequence for a batch that is not idempotent. The result belongs to the
// builder and is valid until the next Append, Build or Reset. Build may be called again with
// another sequence. Errors wrap ErrMalformed if there are no records, ErrTooLarge or ErrCodec.
func (b *Builder) Build(producer id.Producer, epoch int16, sequence int32) ([]byte, error) {
	return b.build(0, producer, epoch, sequence)
}

// BuildTransactional is Build for a batch of a transaction.
func (b *Builder) BuildTransactional(producer id.Producer, epoch int16, sequence int32) ([]byte, error) {
	return b.build(attributeTransactional, producer, epoch, sequence)
}

func (b *Builder) build(attributes uint16, producer id.Producer, epoch int16, sequence int32) ([]byte, error) {
	if b.count == 0 {
		return nil, fmt.Errorf("cannot build a batch without records: %w", ErrMalformed)
	}
	out := b.buf
	if b.codec != None {
		if b.compressor == nil {
			b.compressor = new(Compressor)
		}
		packed, err := b.compressor.compress(append(b.packed[:0], b.buf[:HeaderSize]...), b.codec, b.buf[HeaderSize:])
		if err != nil {
			return nil, fmt.Errorf("cannot build a batch of %d records: %w", b.count, err)
		}
		out, b.packed = packed, packed
	}
	if len(out) > math.MaxInt32 {
		return nil, fmt.Errorf("cannot build a batch of %d bytes: %w", len(out), ErrTooLarge)
	}
	binary.BigEndian.PutUint64(out, 0)
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-atTerm))
	binary.BigEndian.PutUint32(out[atTerm:], 0)
	out[atMagic] = magic
	binary.BigEndian.PutUint16(out[atAttributes:], attributes|uint16(b.codec))
	binary.BigEndian.PutUint32(out[atLastOffsetDelta:], uint32(b.count-1))
	binary.BigEndian.PutUint64(out[atFirstTimestamp:], uint64(b.first))
	binary.BigEndian.PutUint64(out[atMaxTimestamp:], uint64(b.newest))
	binary.BigEndian.PutUint64(out[atProducer:], uint64(producer))
	binary.BigEndian.PutUint16(out[atEpoch:], uint16(epoch))
	binary.BigEndian.PutUint32(out[atFirstSequence:], uint32(sequence))
	binary.BigEndian.PutUint32(out[atRecords:], uint32(b.count))
	binary.BigEndian.PutUint32(out[atCRC:], checksum(out))
	return out, nil
}

// Reset empties the builder and keeps its buffers.
func (b *Builder) Reset() {
	b.buf = b.buf[:HeaderSize]
	b.count = 0
}
