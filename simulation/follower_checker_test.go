package simulation

import (
	"testing"
	"time"
)

func TestPauseExcusesStaleBoundsOnlyJustAfterIt(t *testing.T) {
	const s = time.Second
	l := Life{pauses: []pausePeriod{{10 * s, 20 * s}, {20*s + s/2, 30 * s}, {40 * s, 50 * s}}}
	for at, want := range map[time.Duration]time.Duration{
		5 * s: 5 * s, 15 * s: 10 * s, 30 * s: 10 * s, 31 * s: 31 * s, 50*s + s/2: 40 * s, 51 * s: 51 * s,
	} {
		if got := l.tickedSince(at); got != want-lateTicks {
			t.Errorf("tickedSince(%v) = %v, want %v", at, got, want-lateTicks)
		}
	}
}
