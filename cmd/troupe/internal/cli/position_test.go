package cli

import (
	"strings"
	"testing"
	"time"

	"troupe/gateway/tools/position"
)

// TestParsePosition parses the common ways to write a time.
func TestParsePosition(t *testing.T) {
	here := time.FixedZone("here", 2*60*60)
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, here)
	at := func(hour, minute, second, millis int, zone *time.Location) time.Time {
		return time.Date(2026, 12, 18, hour, minute, second, millis*1e6, zone)
	}
	for text, want := range map[string]time.Time{
		"2026-12-18":                    at(0, 0, 0, 0, here),
		"2026-12-18 10:00":              at(10, 0, 0, 0, here),
		"2026-12-18T10:00":              at(10, 0, 0, 0, here),
		"2026-12-18 10:00:07":           at(10, 0, 7, 0, here),
		"2026-12-18 10:00:07,250":       at(10, 0, 7, 250, here),
		"2026-12-18T10:00:07.250Z":      at(10, 0, 7, 250, time.UTC),
		"2026-12-18T10:00Z":             at(10, 0, 0, 0, time.UTC),
		"2026-12-18 10:00:00 UTC":       at(10, 0, 0, 0, time.UTC),
		"2026-12-18T10:00:00+01:00":     at(9, 0, 0, 0, time.UTC),
		"2026-12-18 10:00:00 +0100":     at(9, 0, 0, 0, time.UTC),
		"2026-12-18T10:00:00.123-05:30": at(15, 30, 0, 123, time.UTC),
		"10:00":                         at(10, 0, 0, 0, here),
		"2026-12-18 9:30":               at(9, 30, 0, 0, here),
	} {
		if got, err := ParsePosition("--from", text, now); err != nil || !got.Time.Equal(want) {
			t.Errorf("%s is %v, want %v", text, got.Time, want)
		}
	}
	for _, text := range []string{"start", "end", "2026-12-18 10:00", "-1h", "-7d", "-0.5d"} {
		if got, err := ParsePosition("--from", text, now); err != nil || got.Kind == position.Offset {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"18.12.2026", "12/18/2026", "2026-13-18", "2026-02-30", "2026-12-18T25:00", "2026-12-18T10:00:00+1", "1,000", "yesterday", ""} {
		if _, err := ParsePosition("--from", text, now); err == nil || !strings.Contains(err.Error(), "a time such as 2015-05-17 or") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
