package suite

import (
	"math"
	"testing"
)

// Consumer 1 joins after 1 s and consumer 2 after 2 s, so the measurement covers the third second.
func TestShareRunExcludesJoining(t *testing.T) {
	const start = "2026-03-14 09:00:00:000, 2026-03-14 09:00:0"
	run, err := parseShareRun(start + "1:000, 0.0001, 0.0001, 1.0000, 1, 1000 for share consumer 1\n" +
		start + "2:000, 0.0001, 0.0001, 1.0000, 1, 2000 for share consumer 2" + // two threads on one line
		start + "3:000, 0.0001, 0.0001, 1.0000, 301, 1000 for share consumer 2\n\n" +
		start + "3:000, 0.0001, 0.0001, 1.0000, 1001, 2000 for share consumer 1\n" +
		start + "3:100, 0.1335, 0.0431, 451.6129, 1400, 3100\n")
	if err != nil || run.Consumed != 1400 || run.ToolRate != 451.6129 || math.Abs(run.rate()-(500+300)) > 0.01 {
		t.Errorf("got %+v and error %v, want 1400 records consumed, and 800 of them in one second", run, err)
	}
	if _, err := parseShareRun(start + "1:000, 0.0001, 0.0001, 1.0000, 1, 1000 for share consumer 1\n"); err == nil {
		t.Error("got no error for output without a result")
	}
}
