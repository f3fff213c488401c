package position

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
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

// Parse parses a position and reports whether text is valid. A time without a zone is interpreted in
// the location of now.
func Parse(text string, now time.Time) (Position, bool) {
	switch text {
	case "start":
		return Position{Kind: Start}, true
	case "end":
		return Position{Kind: End}, true
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return Position{Kind: Offset, Offset: id.Offset(n)}, true
	}
	for _, parse := range []func(string, time.Time) (time.Time, bool){ParseAgo, parseTimeOfDay, parseDate} {
		if t, ok := parse(text, now); ok {
			return Position{Kind: Time, Time: t}, true
		}
	}
	return Position{}, false
}

// ParseUpcoming parses a date, or a time of day, which means its next occurrence.
func ParseUpcoming(text string, now time.Time) (time.Time, bool) {
	clock, ok := parseTimeOfDay(text, now.UTC()) // UTC has every time of day
	if !ok {
		return parseDate(text, now)
	}
	year, month, day := now.Date()
	hour, minute, second := clock.Clock()
	if t := time.Date(year, month, day, hour, minute, second, 0, now.Location()); t.After(now) {
		return t, true
	}
	return time.Date(year, month, day+1, hour, minute, second, 0, now.Location()), true
}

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

// parseTimeOfDay parses a time without a date. It means today, or yesterday if today's is still ahead.
func parseTimeOfDay(text string, now time.Time) (time.Time, bool) {
	for _, layout := range []string{"15:04", "15:04:05"} {
		clock, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		year, month, day := now.Date()
		hour, minute, second := clock.Clock()
		t := time.Date(year, month, day, hour, minute, second, 0, now.Location())
		if t.After(now) {
			t = time.Date(year, month, day-1, hour, minute, second, 0, now.Location())
		}
		return t, true
	}
	return time.Time{}, false
}

// isoDate matches ISO 8601 and its common variants: a date with an optional time of day and zone.
var isoDate = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)(?:(?:[Tt]| +)(\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(Z|z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?)?$`)

// parseDate parses text that matches isoDate.
func parseDate(text string, now time.Time) (time.Time, bool) {
	parts := isoDate.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, false
	}
	day, minute, second := parts[1], cmp.Or(parts[2], "00:00"), cmp.Or(parts[3], ":00")
	zone := strings.Replace(parts[4], ":", "", 1)
	layout, location := "2006-01-02 15:04:05", now.Location()
	switch zone {
	case "":
	case "Z", "z", "UTC", "GMT":
		location, zone = time.UTC, ""
	default:
		layout += "-0700"[:len(zone)]
	}
	t, err := time.ParseInLocation(layout, day+" "+minute+second+zone, location)
	return t, err == nil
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
