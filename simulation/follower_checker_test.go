package simulation

import (
	"testing"
	"time"

	"troupe/simulation/internal/engine"
)

func TestPauseExcusesStaleBoundsOnlyJustAfterIt(t *testing.T) {
	const s = time.Second
	scheduler, l := engine.NewScheduler(nil, nil), &engine.Life{}
	for _, pause := range [][2]time.Duration{{10 * s, 20 * s}, {20*s + s/2, 30 * s}, {40 * s, 50 * s}} {
		scheduler.Advance(pause[0])
		scheduler.Pause(l)
		scheduler.Advance(pause[1])
		scheduler.Resume(l)
	}
	for at, want := range map[time.Duration]time.Duration{
		5 * s: 5 * s, 15 * s: 10 * s, 30 * s: 10 * s, 31 * s: 31 * s, 50*s + s/2: 40 * s, 51 * s: 51 * s,
	} {
		if got := tickedSince(l, at); got != want-lateTicks {
			t.Errorf("tickedSince(%v) = %v, want %v", at, got, want-lateTicks)
		}
	}
}
