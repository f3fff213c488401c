package client

import (
	"math"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A Header is a key-value pair attached to a record.
type Header = batch.RecordHeader

// NoOffset represents an unknown offset.
const NoOffset = protocol.NoOffset

// MaxHeaders is the maximum number of headers in a record. Brokers can be configured with a lower
// limit.
const MaxHeaders = protocol.MaxHeaders

// A Record is a message that is produced to or consumed from a topic.
//
// A Record passed to [Client.Produce] must not be modified until its callback is called. Produce
// copies the contents of the key, value and headers, so those byte slices can be reused as soon as
// it returns.
type Record struct {
	// Topic is the name of the record's topic.
	Topic string
	// Partition is the record's partition, set by Produce. To choose it, call ToPartition.
	Partition int32
	// Offset is the record's offset in its partition, set before the callback is called. It is
	// NoOffset after an error, with AcksNone, or if the broker recognized a retried record as a
	// duplicate but no longer knows its offset.
	Offset id.Offset
	// Timestamp has millisecond precision and must not be before 1970. If it is zero, Produce uses
	// the current time. time.UnixMilli(-1) represents a record without a timestamp, both when
	// consuming and when producing. A scheduled queue delivers the record no earlier than this.
	Timestamp time.Time
	// Key selects the partition as in Kafka: records with equal keys go to the same partition.
	// Records with a nil key rotate through the partitions, one batch at a time.
	Key []byte
	// Value is the payload. A nil Value is a tombstone.
	Value []byte
	// Headers holds up to MaxHeaders headers. Their order is preserved.
	Headers []Header

	pinned bool // ToPartition has chosen Partition
}

// hasNoAffinity reports whether the client may choose any partition for r.
func (r *Record) hasNoAffinity() bool { return r.Key == nil && !r.pinned }

// maxTimestamp is the latest valid record timestamp. With a later one, the delta from NoTimestamp
// would overflow in a batch.
var maxTimestamp = time.UnixMilli(math.MaxInt64 - 1)

// validateRecord returns an error if a broker would reject r in any batch. Checking this early
// keeps the other records of the batch from failing with it.
func (c *Client) validateRecord(r *Record) *protocol.Error {
	size, headers := batch.RecordBound(r.Key, r.Value, r.Headers), MaxHeaders
	if brokerLimit := c.cluster.recordHeaders.Load(); brokerLimit > 0 {
		headers = min(headers, int(brokerLimit))
	}
	switch {
	case size > c.settings.recordLimit():
		return protocol.NewError(protocol.CodeBatchTooLarge,
			"record is %d bytes, which exceeds the client's buffer of %d bytes; raise the buffer size with "+
				"WithBufferBytes", size, c.settings.recordLimit())
	case len(r.Headers) > headers:
		return protocol.NewError(protocol.CodeBatchTooLarge, "record has %d headers, which exceeds the limit of %d",
			len(r.Headers), headers)
	case !r.Timestamp.IsZero() && (r.Timestamp.After(maxTimestamp) || r.Timestamp.UnixMilli() < int64(protocol.NoTimestamp)):
		return protocol.NewError(protocol.CodeInvalidBatch,
			"invalid record timestamp %v: must be between the years 1970 and 292278994",
			r.Timestamp.UTC())
	}
	return nil
}

// ToPartition directs r to the given partition, regardless of its key, and returns r.
func (r *Record) ToPartition(number int32) *Record {
	r.Partition, r.pinned = number, true
	return r
}
