package client

import (
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// A Position specifies where to start consuming a partition. The zero value is [FromStart].
type Position struct {
	kind   positionKind
	offset id.Offset
	time   time.Time
}

type positionKind uint8

const (
	atStart positionKind = iota
	atEnd
	atOffset
	atTime
)

// FromStart returns the position of the oldest record (Kafka's "earliest").
func FromStart() Position { return Position{kind: atStart} }

// FromEnd returns the position after the newest acknowledged record (Kafka's "latest"). It is
// resolved when the broker handles the request. Unless [WithUncommittedReads] is set, it precedes the
// records of all open transactions.
func FromEnd() Position { return Position{kind: atEnd} }

// FromOffset returns the position of the given offset.
func FromOffset(offset id.Offset) Position { return Position{kind: atOffset, offset: offset} }

// FromTime returns the position of the first record with a timestamp at or after t, or the end of
// the partition if there is none. Older broker versions start at the beginning of that record's
// batch, so they may return a few earlier records.
//
// If records were lost directly before that position, a consumer starts at their gap and gets a
// [*GapError], because they may have been of that time.
func FromTime(t time.Time) Position { return Position{kind: atTime, time: t} }

// String returns a description of the position, such as "start" or "offset 42".
func (p Position) String() string {
	switch p.kind {
	case atStart:
		return "start"
	case atEnd:
		return "end"
	case atOffset:
		return fmt.Sprintf("offset %d", p.offset)
	}
	return "time " + p.time.Format(time.RFC3339Nano)
}

// lookup returns the ListOffsets query for the position. An offset position maps to the earliest
// offset.
func (p Position) lookup() (at protocol.OffsetAt, t id.Timestamp) {
	switch p.kind {
	case atEnd:
		return protocol.OffsetLatest, protocol.NoTimestamp
	case atTime:
		return protocol.OffsetAtTime, max(0, id.Timestamp(p.time.UnixMilli()))
	}
	return protocol.OffsetEarliest, protocol.NoTimestamp
}
