package client

import (
	"math"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Header is a name and a value that belong to a record.
type Header = batch.RecordHeader

// NoOffset stands in Record.Offset where the offset is not known.
const NoOffset = protocol.NoOffset

// MaxHeaders is how many headers a record may have; brokers can be set to take fewer.
const MaxHeaders = protocol.MaxHeaders

// Record is one record, written or read.
//
// A record that is being produced must not be changed before its callback. Produce copies the bytes of its key, value and headers, so these may be
// changed as soon as Produce returns.
type Record struct {
	Topic string
	// Partition is the record's partition. Produce sets it. Call ToPartition to choose it.
	Partition int32
	// Offset is the record's offset in its partition. It is set before the callback. It is NoOffset after an error, if no acknowledgement was asked
	// for, and if the broker knows only that it has the record.
	Offset id.Offset
	// Timestamp has a precision of milliseconds and cannot lie before 1970. The zero time becomes the time of Produce. A record without a time, as
	// some clients write them, is read with time.UnixMilli(-1), which produces such a record again.
	Timestamp time.Time
	// Key chooses the partition as in Kafka: records with equal keys go to the same one. Records without a key go to one partition after the other, a
	// batch each.
	Key   []byte
	Value []byte // nil is a tombstone
	// Headers keep their order. There are MaxHeaders at most.
	Headers []Header

	pinned bool // ToPartition has chosen Partition
}

// goesAnywhere tells whether the client may choose any partition.
func (r *Record) goesAnywhere() bool { return r.Key == nil && !r.pinned }

// latest is the last timestamp of a record: one more, and its distance to NoTimestamp would not fit a batch.
var latest = time.UnixMilli(math.MaxInt64 - 1)

// refuse returns why no broker would take the record, whatever else is in its batch: the others there must not share its fate.
func (c *Client) refuse(r *Record) *protocol.Error {
	size, headers := batch.RecordBound(r.Key, r.Value, r.Headers), MaxHeaders
	if told := c.cluster.recordHeaders.Load(); told > 0 {
		headers = min(headers, int(told))
	}
	switch {
	case size > c.settings.recordLimit():
		return protocol.NewError(protocol.CodeBatchTooLarge,
			"record is %d bytes, which exceeds the client's buffer of %d bytes; raise it with WithBufferBytes", size,
			c.settings.recordLimit())
	case len(r.Headers) > headers:
		return protocol.NewError(protocol.CodeBatchTooLarge, "record has %d headers, which exceeds the limit of %d",
			len(r.Headers), headers)
	case !r.Timestamp.IsZero() && (r.Timestamp.After(latest) || r.Timestamp.UnixMilli() < int64(protocol.NoTimestamp)):
		return protocol.NewError(protocol.CodeInvalidBatch,
			"invalid record timestamp %v: must be between the years 1970 and 292278994",
			r.Timestamp.UTC())
	}
	return nil
}

// ToPartition makes Produce write the record to that partition, whatever its key, and returns the record.
func (r *Record) ToPartition(number int32) *Record {
	r.Partition, r.pinned = number, true
	return r
}
