package batch

import (
	"fmt"

	"troupe/partitions/id"
)

// Walk calls visit for each record of the first batch in b, in order, until visit returns false. It
// accepts the same batches as Decode, but holds one record at a time, so many tiny records need no
// extra memory. The record, with its slices and headers, is valid only until visit returns.
//
// Errors wrap ErrMalformed, ErrChecksum, ErrCodec or ErrTooLarge, which includes a record with more
// than maxHeaders headers. Records visited before an error were well formed.
func (d *Decompressor) Walk(b []byte, maxDecompressed, maxHeaders int, visit func(*Record) bool) error {
	h, err := Verify(b)
	if err != nil {
		return err
	}
	body := b[HeaderSize:h.Size()]
	if h.Codec() != None {
		body, err = d.inflate(h.Codec(), body, maxDecompressed)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
	}
	var (
		v    view
		r    Record
		ok   bool
		last = int32(-1)
	)
	for i := range h.Records {
		if body, ok = readRecord(body, &v); !ok || v.offsetDelta <= last || v.offsetDelta > h.LastOffsetDelta {
			return fmt.Errorf("batch at offset %d: record %d is malformed: %w", h.BaseOffset, i, ErrMalformed)
		}
		if v.headers > maxHeaders {
			return fmt.Errorf("batch at offset %d: record %d has %d headers: must be at most %d: %w", h.BaseOffset, i,
				v.headers, maxHeaders, ErrTooLarge)
		}
		last = v.offsetDelta
		r.Offset = h.BaseOffset + id.Offset(v.offsetDelta)
		r.Timestamp = h.FirstTimestamp + id.Timestamp(v.timestampDelta)
		if h.AppendTime() {
			r.Timestamp = h.MaxTimestamp
		}
		r.Key, r.Value, r.Headers = v.key, v.value, v.appendHeaders(r.Headers[:0])
		if !visit(&r) {
			return nil
		}
	}
	if len(body) != 0 {
		return fmt.Errorf("batch at offset %d: %d bytes follow the last record: %w", h.BaseOffset, len(body), ErrMalformed)
	}
	return nil
}
