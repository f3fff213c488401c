package main

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/id"
)

// position is where to begin, as --from says it.
type position struct {
	client.Position
	offset id.Offset // noOffset unless the position is one
}

const noOffset id.Offset = -1

// parsePosition reads where to begin, as --from says it.
func parsePosition(text string, now time.Time) (position, error) {
	return parsePlace("--from", text, now)
}

// parsePlace reads, for a flag, start, end, an offset, a time, or a duration before now such as -1h or -7d.
func parsePlace(flag, text string, now time.Time) (position, error) {
	switch text {
	case "start":
		return position{client.FromStart(), noOffset}, nil
	case "end":
		return position{client.FromEnd(), noOffset}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return position{client.FromOffset(id.Offset(n)), id.Offset(n)}, nil
	}
	if t, ok := parseMoment(text, now); ok {
		return position{client.FromTime(t), noOffset}, nil
	}
	return position{},
		terminal.Usagef("invalid value %q for %s: must be start, end, an offset such as 42, "+
			"a time such as 2015-05-17 or "+
			"2015-05-17T10:05:03Z, or a relative time such as -1h or -7d", text, flag)
}

// parseMoment reads a time, or a duration before now such as -1h.
func parseMoment(text string, now time.Time) (time.Time, bool) {
	if ago, ok := strings.CutPrefix(text, "-"); ok {
		if d, err := parseDuration(ago); err == nil {
			return now.Add(-d), true
		}
	}
	return parseTime(text, now.Location())
}

// isoTime is a date, with a time of day or without, with a zone or without: ISO 8601, and what programs and people make of it.
var isoTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[Tt ](\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(Z|z|UTC|GMT|[+-]\d\d:?\d\d)?)?$`)

// parseTime reads a moment. One that names no zone is meant where it is typed.
func parseTime(text string, here *time.Location) (time.Time, bool) {
	parts := isoTime.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, false
	}
	day, minute, second, zone := parts[1], cmp.Or(parts[2], "00:00"), cmp.Or(parts[3], ":00"), strings.Replace(parts[4], ":", "", 1)
	layout := "2006-01-02 15:04:05"
	switch zone {
	case "":
	case "Z", "z", "UTC", "GMT":
		here = time.UTC
		zone = ""
	default:
		layout += "-0700"
	}
	t, err := time.ParseInLocation(layout, day+" "+minute+second+zone, here)
	return t, err == nil
}

// parseDuration reads what time.ParseDuration does, and days as in 7d.
func parseDuration(text string) (time.Duration, error) {
	if days, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.ParseFloat(days, 64)
		return time.Duration(n * float64(24*time.Hour)), err
	}
	return time.ParseDuration(text)
}

// bound is where to stop, as --until says it.
type bound struct {
	never  bool      // of itself
	end    bool      // where each partition ends now
	offset id.Offset // exclusive, if neither
}

// parseBound reads end or an offset; nothing never stops.
func parseBound(text string) (bound, error) {
	switch text {
	case "":
		return bound{never: true}, nil
	case "end":
		return bound{end: true}, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return bound{}, terminal.Usagef("invalid value %q for --until: must be end or an offset", text)
	}
	return bound{offset: id.Offset(n)}, nil
}
