package console

import (
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// place is a point in partitions, as people write it: start, end, an offset, a time, or a time ago.
type place struct {
	at     protocol.OffsetAt
	time   id.Timestamp
	offset id.Offset // protocol.NoOffset unless the place is one
}

// clocks are the ways in which a time may be written. Without a zone it is UTC, as pages show it.
var clocks = []string{
	"2006-01-02", "2006-01-02 15:04", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02T15:04:05Z07:00", "2006-01-02 15:04:05Z07:00",
}

// parsePlace reads a place; otherwise is what nothing means.
func parsePlace(text string, otherwise protocol.OffsetAt, now time.Time) (place, error) {
	at := func(t time.Time) (place, error) {
		return place{protocol.OffsetAtTime, id.Timestamp(max(0, t.UnixMilli())), protocol.NoOffset}, nil
	}
	text = strings.TrimSpace(text)
	switch text {
	case "":
		return place{at: otherwise, offset: protocol.NoOffset}, nil
	case "start":
		return place{at: protocol.OffsetEarliest, offset: protocol.NoOffset}, nil
	case "end":
		return place{at: protocol.OffsetLatest, offset: protocol.NoOffset}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return place{at: protocol.OffsetEarliest, offset: id.Offset(n)}, nil
	}
	if ago, ok := strings.CutPrefix(strings.Replace(text, "−", "-", 1), "-"); ok {
		if days, ok := strings.CutSuffix(ago, "d"); ok {
			if n, err := strconv.ParseFloat(days, 64); err == nil {
				return at(now.Add(-time.Duration(n * float64(24*time.Hour))))
			}
		}
		if d, err := time.ParseDuration(ago); err == nil {
			return at(now.Add(-d))
		}
	}
	for _, clock := range []string{"15:04", "15:04:05"} { // of today, or of yesterday where that is yet to come
		if t, err := time.Parse(clock, text); err == nil {
			day := now.UTC().Truncate(24 * time.Hour)
			moment := day.Add(time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute + time.Duration(t.Second())*time.Second)
			if moment.After(now) {
				moment = moment.Add(-24 * time.Hour)
			}
			return at(moment)
		}
	}
	for _, clock := range clocks {
		if t, err := time.Parse(clock, text); err == nil {
			return at(t)
		}
	}
	return place{}, &formError{"invalid position " + strconv.Quote(oneLine(text, 40)) + ": must be start, end, " +
		"an offset such as 42, a time such as 14:05 or 2015-05-17T10:05, or a relative time such as -1h or -7d"}
}
