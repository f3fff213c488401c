package console

import (
	"testing"
	"time"

	"troupe/gateway/tools/position"
)

func TestPositionsAreInUTC(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.FixedZone("east", 2*60*60))
	want := time.Date(2026, 12, 18, 9, 30, 0, 0, time.UTC)
	for _, text := range []string{"9:30", " 2026-12-18 09:30 "} {
		if got, err := parsePosition(text, position.End, now); err != nil || !got.Time.Equal(want) {
			t.Errorf("%q is %+v, %v; want %v", text, got, err, want)
		}
	}
	if got, err := parsePosition(" ", position.End, now); err != nil || got.Kind != position.End {
		t.Errorf("an empty field is %+v, %v; want the end", got, err)
	}
}
