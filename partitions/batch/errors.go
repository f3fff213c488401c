package batch

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
)

// Every error of this package unwraps to one of these.
var (
	// ErrMalformed: the bytes are not a batch of this format, or are inconsistent.
	ErrMalformed = errors.New("batch: malformed")
	// ErrChecksum: the CRC32C does not match, so the bytes are corrupt.
	ErrChecksum = errors.New("batch: checksum mismatch")
	// ErrTooLarge: the batch, or its decompressed form, exceeds the given limit.
	ErrTooLarge = errors.New("batch: too large")
	// ErrCodec: the compression codec is unknown.
	ErrCodec = errors.New("batch: unknown codec")
	// ErrMissingKey: a record has no key, and Limits.RequireKey is set.
	ErrMissingKey = errors.New("batch: missing key")
)

// MaxRecordErrors limits how many records an error lists, which bounds the size of a response.
const MaxRecordErrors = 1000

// MissingKeyError is ErrMissingKey with the records that have no key.
type MissingKeyError struct {
	Records []int32      // their indexes in the batch, ascending; at most MaxRecordErrors
	Count   int32        // records in the batch
	Newest  id.Timestamp // the max timestamp of all records
}

// Error names the first record without a key.
func (e *MissingKeyError) Error() string {
	return fmt.Sprintf("record %d of %d has no key, but the topic is compacted; give every record a key, "+
		"or set cleanup.policy=delete", e.Records[0], e.Count)
}

// Unwrap returns ErrMissingKey.
func (e *MissingKeyError) Unwrap() error { return ErrMissingKey }

// NewestError is ErrMalformed for a batch whose only fault is the MaxTimestamp in its header.
// StampNewest corrects that.
type NewestError struct {
	Newest id.Timestamp // of the records
	Header id.Timestamp
}

// Error names both times.
func (e *NewestError) Error() string {
	return fmt.Sprintf("the newest record has timestamp %d, but the batch header's max timestamp is %d: %v",
		e.Newest, e.Header, ErrMalformed)
}

// Unwrap returns ErrMalformed.
func (e *NewestError) Unwrap() error { return ErrMalformed }
