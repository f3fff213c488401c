package position

import (
	"math"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

func TestParseTimes(t *testing.T) {
	// In the second zone, the date differs from the date in UTC.
	for _, zone := range []*time.Location{time.UTC, time.FixedZone("east", 13*60*60)} {
		now := time.Date(2026, 12, 18, 12, 0, 0, 0, zone)
		at := func(day, hour, minute, second, millis int, zone *time.Location) time.Time {
			return time.Date(2026, 12, day, hour, minute, second, millis*1e6, zone)
		}
		for text, want := range map[string]time.Time{
			"2026-12-18":                    at(18, 0, 0, 0, 0, zone),
			"2026-12-18 9:30":               at(18, 9, 30, 0, 0, zone),
			"2026-12-18  10:00":             at(18, 10, 0, 0, 0, zone),
			"2026-12-18T10:00":              at(18, 10, 0, 0, 0, zone),
			"2026-12-18 10:00:07,250":       at(18, 10, 0, 7, 250, zone),
			"2026-12-18T10:00:07.250Z":      at(18, 10, 0, 7, 250, time.UTC),
			"2026-12-18 10:00:00 UTC":       at(18, 10, 0, 0, 0, time.UTC),
			"2026-12-18 10:00:00+01":        at(18, 9, 0, 0, 0, time.UTC),
			"2026-12-18 10:00:00 +0100":     at(18, 9, 0, 0, 0, time.UTC),
			"2026-12-18T10:00:00.123-05:30": at(18, 15, 30, 0, 123, time.UTC),
			"9:30":                          at(18, 9, 30, 0, 0, zone),
			"12:00":                         now,
			"12:00:01":                      at(17, 12, 0, 1, 0, zone),
			"-1h30m":                        at(18, 10, 30, 0, 0, zone),
			"−1h":                           at(18, 11, 0, 0, 0, zone),
			"-7d":                           at(11, 12, 0, 0, 0, zone),
			"-0.5d":                         at(18, 0, 0, 0, 0, zone),
		} {
			if got, err := Parse(text, now); err != nil || got.Kind != Time || !got.Time.Equal(want) {
				t.Errorf("Parse(%q) in %v = %+v, %v; want %v", text, zone, got, err, want)
			}
		}
	}
}

func TestParseRejectsInvalidPositions(t *testing.T) {
	for _, text := range []string{
		"", "yesterday", "1,000", "-100", "1h", "-d", "24:00", "18.12.2026", "2026-02-30", "2026-12-18T25:00",
		"2026-12-18T10:00:00+1", "9223372036854775808",
	} {
		if got, err := Parse(text, time.Now()); err != ErrSyntax {
			t.Errorf("Parse(%q) = %+v, want an error", text, got)
		}
	}
}

func TestRequests(t *testing.T) {
	now := time.UnixMilli(5000)
	for _, c := range []struct {
		text   string
		client client.Position
		at     protocol.OffsetAt
		queue  protocol.ResetQueueRequest
	}{
		{"start", client.FromStart(), protocol.OffsetEarliest, protocol.ResetQueueRequest{To: protocol.ResetEarliest}},
		{"end", client.FromEnd(), protocol.OffsetLatest, protocol.ResetQueueRequest{To: protocol.ResetLatest}},
		{"42", client.FromOffset(42), protocol.OffsetEarliest, protocol.ResetQueueRequest{To: protocol.ResetOffset, Offset: 42}},
		{"-1s", client.FromTime(time.UnixMilli(4000)), protocol.OffsetAtTime, protocol.ResetQueueRequest{To: protocol.ResetTime, Time: 4000}},
		{"-6s", client.FromTime(time.UnixMilli(-1000)), protocol.OffsetAtTime, protocol.ResetQueueRequest{To: protocol.ResetTime}},
	} {
		p, err := Parse(c.text, now)
		if err != nil || p.Client() != c.client {
			t.Errorf("%s: client position %v, %v; want %v", c.text, p.Client(), err, c.client)
		}
		want := protocol.OffsetPartition{Topic: "orders", Partition: 3, At: c.at, Time: c.queue.Time}
		if got := p.Lookup("orders", 3); got != want {
			t.Errorf("%s: lookup %+v, want %+v", c.text, got, want)
		}
		var req protocol.ResetQueueRequest
		p.SetQueueTarget(&req)
		if req.To != c.queue.To || req.Offset != c.queue.Offset || req.Time != c.queue.Time {
			t.Errorf("%s: queue reset %+v, want %+v", c.text, req, c.queue)
		}
	}
}

func TestResetsStayInRange(t *testing.T) {
	r := Range{LogStart: 10, HighWatermark: 20}
	for offset, want := range map[id.Offset]id.Offset{0: 10, 10: 10, 15: 15, 20: 20, 21: 20} {
		if got := r.Resolve(Position{Kind: Offset, Offset: offset}, 12); got != want {
			t.Errorf("offset %d resolves to %d, want %d", offset, got, want)
		}
		if got := r.Resolve(Position{Kind: Time}, offset); got != want {
			t.Errorf("a time listed at %d resolves to %d, want %d", offset, got, want)
		}
	}
	for n, want := range map[int64]id.Offset{math.MinInt64: 10, -6: 10, -2: 13, 0: 15, 5: 20, math.MaxInt64: 20} {
		if got := r.Shift(15, n); got != want {
			t.Errorf("15 shifted by %d is %d, want %d", n, got, want)
		}
	}
	if got := r.Shift(3, 1); got != 10 {
		t.Errorf("a deleted offset shifted by 1 is %d, want the log start", got)
	}
}

func TestParseUpcoming(t *testing.T) {
	now := time.Date(2030, 5, 17, 10, 0, 0, 0, time.FixedZone("", 2*3600))
	for text, want := range map[string]time.Duration{
		"10:30": 30 * time.Minute, "09:00": 23 * time.Hour, "2030-05-18 10:00": 24 * time.Hour, "2030-05-17T10:00Z": 2 * time.Hour,
	} {
		if got, err := ParseUpcoming(text, now); err != nil || got.Sub(now) != want {
			t.Errorf("%s is in %v (%v), want %v", text, got.Sub(now), err, want)
		}
	}
}
