package position

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// isoDate matches ISO 8601 and its common variants: a date with an optional time of day and zone.
var isoDate = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)(?:(?:[Tt]| +)(\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(Z|z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?)?$`)

// parseTime parses text that matches isoDate, or a time of day. That is the last one if direction is -1,
// and the next one if it is 1.
func parseTime(text string, now time.Time, direction int) (time.Time, error) {
	for _, layout := range []string{"15:04", "15:04:05"} {
		clock, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		year, month, day := now.Date()
		wall := time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), 0, time.UTC)
		_, offset := now.Zone()
		if ahead := wall.After(now.Add(time.Duration(offset) * time.Second)); ahead != (direction > 0) {
			wall = wall.AddDate(0, 0, direction)
		}
		return localTime(wall, now.Location())
	}
	parts := isoDate.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, ErrSyntax
	}
	layout, text := time.DateTime, parts[1]+" "+cmp.Or(parts[2], "00:00")+cmp.Or(parts[3], ":00")
	if zone := strings.Replace(parts[4], ":", "", 1); strings.ContainsAny(zone, "+-") {
		layout, text = layout+"-0700"[:len(zone)], text+zone
	}
	t, err := time.Parse(layout, text)
	if err != nil {
		return t, ErrSyntax
	} else if parts[4] != "" {
		return t, nil
	}
	return localTime(t, now.Location())
}

// UnknownZone stands for a local time zone that cannot be loaded. No time without a zone is valid in it.
var UnknownZone = time.FixedZone("unknown", 0)

// localTime returns the instant at which the clocks of a zone show wall, which is given in UTC. time.Date would
// guess if they skip or repeat that time.
func localTime(wall time.Time, zone *time.Location) (time.Time, error) {
	if zone == UnknownZone {
		return time.Time{}, fmt.Errorf("the environment variable TZ names no known time zone; set it to one such as "+
			"Asia/Tokyo, or give the time with its zone, such as %s", wall.Format(time.RFC3339))
	}
	var offered, valid []time.Time
	for _, days := range []int{-1, 1} {
		_, offset := wall.AddDate(0, 0, days).In(zone).Zone()
		t := wall.Add(-time.Duration(offset) * time.Second).In(time.FixedZone("", offset))
		offered = append(offered, t)
		if _, actual := t.In(zone).Zone(); actual == offset {
			valid = append(valid, t.In(zone))
		}
	}
	problem := "the clocks skip"
	if valid = slices.CompactFunc(valid, time.Time.Equal); len(valid) == 1 {
		return valid[0], nil
	} else if len(valid) > 1 {
		problem = "the clocks repeat"
	}
	return time.Time{}, fmt.Errorf("%s %s in the local time zone; write %s or %s", problem, wall.Format("2006-01-02 15:04"),
		offered[0].Format(time.RFC3339), offered[1].Format(time.RFC3339))
}
