package batch

import (
	"fmt"
	"math"

	"troupe/partitions/id"
)

// Limits bound a client's batch.
type Limits struct {
	Bytes         int // size of the whole batch, as received
	Decompressed  int // size of its records after decompression
	Records       int
	Headers       int // over all records, because a decoder allocates a value for each
	RecordHeaders int // of one record
	// RequireKey rejects records without a key. An empty key is a key.
	RequireKey bool
	// Placement rejects records whose key does not belong in Partition.
	Placement Placement
	Partition int32
	// AllowCompacted accepts a batch from which compaction has removed some or all records.
	AllowCompacted bool
	// AllowTransactional accepts a batch of a transaction. A control batch is never accepted.
	AllowTransactional bool
}

// Validate checks a client's batch before it is appended to the log. It requires that:
//   - b is exactly one batch, within limits, with a matching checksum and a known codec;
//   - the control and append time bits are clear, and so is the transactional bit unless limits
//     allow it;
//   - every record is well formed, and the offset deltas are 0, 1, 2… up to the header's last
//     offset delta, unless limits allow compacted batches;
//   - the header's MaxTimestamp is the maximum of the records' timestamps.
//
// Errors wrap ErrMalformed, ErrChecksum, ErrTooLarge, ErrCodec or ErrMisplacedKey. A *MissingKeyError is returned
// only if the records are well formed, and a *NewestError only if the batch has no other fault.
//
// An uncompressed batch causes no allocation. A compressed one creates a Decompressor, so use
// Decompressor.Validate for many batches.
func Validate(b []byte, limits Limits) (Header, error) {
	h, err := validateHeader(b, limits)
	if err != nil {
		return Header{}, err
	}
	if h.Codec() == None {
		return h, validateUncompressed(h, b[HeaderSize:], limits)
	}
	return h, new(Decompressor).validateBody(h, b[HeaderSize:], limits)
}

// Validate is like the function Validate, but reuses the readers and the buffer of d.
func (d *Decompressor) Validate(b []byte, limits Limits) (Header, error) {
	h, err := validateHeader(b, limits)
	if err != nil {
		return Header{}, err
	}
	if h.Codec() == None {
		return h, validateUncompressed(h, b[HeaderSize:], limits)
	}
	return h, d.validateBody(h, b[HeaderSize:], limits)
}

func (d *Decompressor) validateBody(h Header, body []byte, limits Limits) error {
	plain, err := d.inflate(h.Codec(), body, limits.Decompressed)
	if err != nil {
		return err
	}
	return validateRecords(h, plain, limits)
}

func validateUncompressed(h Header, body []byte, limits Limits) error {
	if len(body) > limits.Decompressed {
		return fmt.Errorf("the records have %d bytes uncompressed: must be at most %d: %w",
			len(body), limits.Decompressed, ErrTooLarge)
	}
	return validateRecords(h, body, limits)
}

func validateHeader(b []byte, limits Limits) (Header, error) {
	if len(b) > limits.Bytes {
		return Header{}, fmt.Errorf("the batch has %d bytes: must be at most %d: %w", len(b), limits.Bytes, ErrTooLarge)
	}
	h, err := Verify(b)
	if err != nil {
		return Header{}, err
	}
	switch {
	case h.Size() != len(b):
		return Header{}, fmt.Errorf("batch of %d bytes is followed by %d extra bytes: %w",
			h.Size(), len(b)-h.Size(), ErrMalformed)
	case !h.Codec().Known():
		return Header{}, fmt.Errorf("%v: %w", h.Codec(), ErrCodec)
	case h.Attributes&^attributesKnown != 0:
		return Header{}, fmt.Errorf("attributes %#x have unknown bits: %w", h.Attributes, ErrMalformed)
	case h.Control():
		return Header{}, fmt.Errorf("attributes %#x: clients cannot write control batches: %w", h.Attributes, ErrMalformed)
	case h.Transactional() && !(limits.AllowTransactional && h.Idempotent()):
		return Header{}, fmt.Errorf("attributes %#x: a transactional batch needs a transactional id and a producer id: %w",
			h.Attributes, ErrMalformed)
	case h.AppendTime():
		return Header{}, fmt.Errorf("attributes %#x: only brokers can set LogAppendTime: %w",
			h.Attributes, ErrMalformed)
	case h.Compacted() && !limits.AllowCompacted:
		return Header{}, fmt.Errorf("the record count %d does not match the last offset delta %d: %w",
			h.Records, h.LastOffsetDelta, ErrMalformed)
	case int64(h.Records) > int64(limits.Records):
		return Header{}, fmt.Errorf("the batch has %d records: must be at most %d: %w",
			h.Records, limits.Records, ErrTooLarge)
	case h.Idempotent() && (h.Epoch < 0 || h.FirstSequence < 0):
		return Header{}, fmt.Errorf("producer %d sent epoch %d and sequence %d: neither may be negative: %w",
			h.Producer, h.Epoch, h.FirstSequence, ErrMalformed)
	}
	return h, nil
}

func validateRecords(h Header, body []byte, limits Limits) error {
	var (
		headers int
		v       view
		ok      bool
		newest  = int64(math.MinInt64)
		records = h.Records
		keyless []int32
		last    = int32(-1)
	)
	for i := range records {
		if body, ok = readRecord(body, &v); !ok {
			return fmt.Errorf("record %d of %d is malformed: %w", i, records, ErrMalformed)
		}
		headers += v.headers
		if v.headers > limits.RecordHeaders || headers > limits.Headers {
			return fmt.Errorf("record %d of %d has %d headers, and the batch has %d headers so far: the limits are "+
				"%d per record and %d per batch: %w", i, records,
				v.headers, headers, limits.RecordHeaders, limits.Headers, ErrTooLarge)
		}
		if v.offsetDelta <= last || v.offsetDelta > h.LastOffsetDelta {
			return fmt.Errorf("record %d of %d has the wrong offset delta %d: %w",
				i, records, v.offsetDelta, ErrMalformed)
		}
		timestamp := int64(h.FirstTimestamp) + v.timestampDelta
		if overflows(int64(h.FirstTimestamp), v.timestampDelta) || timestamp < -1 {
			return fmt.Errorf("record %d of %d has an invalid timestamp (delta %d ms from %d): must be milliseconds "+
				"since 1970: %w", i, records,
				v.timestampDelta, h.FirstTimestamp, ErrMalformed)
		}
		newest, last = max(newest, timestamp), v.offsetDelta
		if limits.RequireKey && v.key == nil && len(keyless) < MaxRecordErrors {
			keyless = append(keyless, i)
		}
		if limits.Placement.Enforced() {
			if err := limits.Placement.Check(v.key, i, limits.Partition); err != nil {
				return err
			}
		}
	}
	if len(body) != 0 {
		return fmt.Errorf("%d bytes follow the last of %d records: %w", len(body), records, ErrMalformed)
	}
	if keyless != nil {
		return &MissingKeyError{Records: keyless, Count: records, Newest: id.Timestamp(newest)}
	}
	if records > 0 && id.Timestamp(newest) != h.MaxTimestamp {
		return &NewestError{Newest: id.Timestamp(newest), Header: h.MaxTimestamp}
	}
	return nil
}

func overflows(a, b int64) bool {
	sum := a + b
	return (a > 0 && b > 0 && sum < 0) || (a < 0 && b < 0 && sum >= 0)
}
