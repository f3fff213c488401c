package batch

import (
	"errors"
	"fmt"

	"troupe/partitions/id"
)

// What is wrong with a batch. Every error of this package unwraps to one of these.
var (
	// ErrMalformed: the bytes are no batch of this format, or contradict themselves.
	ErrMalformed = errors.New("batch: malformed")
	// ErrChecksum: the CRC32C does not match: the bytes were damaged on the way.
	ErrChecksum = errors.New("batch: checksum mismatch")
	// ErrTooLarge: the batch, or what it decompresses to, is above the limit that was given.
	ErrTooLarge = errors.New("batch: too large")
	// ErrCodec: the compression is not known.
	ErrCodec = errors.New("batch: unknown codec")
)

// NewestError is ErrMalformed for a batch that is well formed but for the MaxTimestamp of its header: StampNewest mends it.
type NewestError struct {
	Newest id.Timestamp // of the records
	Header id.Timestamp
}

// Error names both times.
func (e *NewestError) Error() string {
	return fmt.Sprintf("the newest record has timestamp %d, but the batch header has %d: %v",
		e.Newest, e.Header, ErrMalformed)
}

// Unwrap returns ErrMalformed.
func (e *NewestError) Unwrap() error { return ErrMalformed }
