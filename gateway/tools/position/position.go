package position

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Kind is the way in which a Position identifies an offset.
type Kind uint8

// The kinds of position.
const (
	Start Kind = iota
	End
	Offset
	Time
)

// Position is a point in a partition. The zero value is the start.
type Position struct {
	Kind   Kind
	Offset id.Offset // set if Kind is Offset
	Time   time.Time // set if Kind is Time
}

// ErrSyntax is the error for text that has none of the accepted forms. Callers name those in their own words.
var ErrSyntax = errors.New("invalid syntax")

// Parse parses a position. A time without a zone is interpreted in the location of now, and must exist there
// exactly once.
func Parse(text string, now time.Time) (Position, error) {
	switch text {
	case "start":
		return Position{Kind: Start}, nil
	case "end":
		return Position{Kind: End}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return Position{Kind: Offset, Offset: id.Offset(n)}, nil
	}
	if t, ok := ParseAgo(text, now); ok {
		return Position{Kind: Time, Time: t}, nil
	}
	t, err := parseTime(text, now, -1)
	return Position{Kind: Time, Time: t}, err
}

// ParseUpcoming parses a date as Parse does, or a time of day, which means its next occurrence.
func ParseUpcoming(text string, now time.Time) (time.Time, error) { return parseTime(text, now, 1) }

// ParseAgo parses a duration after one minus sign, which may be U+2212, as in typeset text.
func ParseAgo(text string, now time.Time) (time.Time, bool) {
	ago, ok := strings.CutPrefix(strings.Replace(text, "−", "-", 1), "-")
	if !ok || strings.IndexAny(ago, "+-") == 0 {
		return time.Time{}, false
	}
	d, err := ParseDuration(ago)
	return now.Add(-d), err == nil
}

// ParseDuration is like time.ParseDuration, but also accepts a number of days, such as 7d.
func ParseDuration(text string) (time.Duration, error) {
	days, ok := strings.CutSuffix(text, "d")
	if !ok {
		return time.ParseDuration(text)
	}
	n, err := strconv.ParseFloat(days, 64)
	if n *= float64(24 * time.Hour); err == nil && math.Abs(n) < math.MaxInt64 { // false for NaN
		return time.Duration(n), nil
	}
	return 0, fmt.Errorf("invalid duration %q", text)
}

// Client returns p as a position of the client library.
func (p Position) Client() client.Position {
	switch p.Kind {
	case End:
		return client.FromEnd()
	case Offset:
		return client.FromOffset(p.Offset)
	case Time:
		return client.FromTime(p.Time)
	}
	return client.FromStart()
}

// Lookup returns the entry of a ListOffsets request that resolves p in a partition. For an offset it
// requests the start, because only the partition's range is needed.
func (p Position) Lookup(topic string, partition int32) protocol.OffsetPartition {
	lookup := protocol.OffsetPartition{Topic: topic, Partition: partition, At: protocol.OffsetEarliest}
	switch p.Kind {
	case End:
		lookup.At = protocol.OffsetLatest
	case Time:
		lookup.At, lookup.Time = protocol.OffsetAtTime, p.timestamp()
	}
	return lookup
}

// timestamp returns p.Time as a record timestamp. Times before 1970 become 0.
func (p Position) timestamp() id.Timestamp { return id.Timestamp(max(0, p.Time.UnixMilli())) }
