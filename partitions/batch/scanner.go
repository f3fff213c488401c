package batch

import (
	"bytes"
	"fmt"

	"troupe/partitions/id"
)

// RawRecord is a record whose headers are not decoded. Its slices alias the batch or the Scanner.
type RawRecord struct {
	Offset    id.Offset
	Timestamp id.Timestamp
	Key       []byte // nil if the record has no key
	Tombstone bool   // the value is null
	Fields    []byte // key, value and headers, as encoded in the batch
	Headers   int    // their number

	headers []byte // the end of Fields, after the number of headers
}

// Header returns the value of the record's last header with a name, or nil.
func (r *RawRecord) Header(name string) (last []byte) {
	for b := r.headers; len(b) > 0; {
		var key, value []byte
		key, b, _ = readBytes(b)
		if value, b, _ = readBytes(b); string(key) == name {
			last = value
		}
	}
	return last
}

// Decode returns a copy of the record that shares no memory with it.
func (r *RawRecord) Decode() Record {
	record := Record{Offset: r.Offset, Timestamp: r.Timestamp}
	b := bytes.Clone(r.Fields)
	record.Key, b, _ = readBytes(b)
	record.Value, b, _ = readBytes(b)
	v := view{headers: r.Headers, headerBytes: b[len(b)-len(r.headers):]}
	record.Headers = v.appendHeaders(nil)
	return record
}

// Scanner reads the records of stored batches without allocating for each. It accepts what Decode
// accepts. The zero value is ready to use. It is not safe for concurrent use.
type Scanner struct {
	decompressor Decompressor
}

// maxScannedBytes limits the records of one batch. A stricter limit applied when it was produced.
const maxScannedBytes = 1 << 30

// Scan calls visit for each record of the batch that b begins with, until visit returns false. The
// record is valid until visit returns. It returns ErrMalformed, ErrChecksum, ErrTooLarge or ErrCodec,
// wrapped.
func (s *Scanner) Scan(b []byte, visit func(RawRecord) bool) error {
	return s.decompressor.Scan(b, visit)
}

// Scan is Scanner.Scan, for a caller that has a Decompressor.
func (d *Decompressor) Scan(b []byte, visit func(RawRecord) bool) error {
	h, err := Verify(b)
	if err != nil {
		return err
	}
	body := b[HeaderSize:h.Size()]
	if h.Codec() != None {
		body, err = d.inflate(h.Codec(), body, maxScannedBytes)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
	}
	var v view
	last := int32(-1)
	for i := range h.Records {
		rest, ok := readRecord(body, &v)
		if !ok || v.offsetDelta <= last || v.offsetDelta > h.LastOffsetDelta {
			return fmt.Errorf("batch at offset %d: record %d is malformed: %w", h.BaseOffset, i, ErrMalformed)
		}
		r := RawRecord{
			Offset: h.BaseOffset + id.Offset(v.offsetDelta), Timestamp: h.FirstTimestamp + id.Timestamp(v.timestampDelta),
			Key: v.key, Tombstone: v.value == nil, Fields: fieldsOf(body[:len(body)-len(rest)]),
			Headers: v.headers, headers: v.headerBytes,
		}
		if h.AppendTime() {
			r.Timestamp = h.MaxTimestamp
		}
		if !visit(r) {
			return nil
		}
		body, last = rest, v.offsetDelta
	}
	if len(body) != 0 {
		return fmt.Errorf("batch at offset %d: %d bytes follow the last record: %w", h.BaseOffset, len(body), ErrMalformed)
	}
	return nil
}

// fieldsOf skips the length, attributes and deltas of a record that readRecord has accepted.
func fieldsOf(record []byte) []byte {
	_, b, _ := readVarint(record)
	_, b, _ = readVarint(b[1:])
	_, b, _ = readVarint(b)
	return b
}
