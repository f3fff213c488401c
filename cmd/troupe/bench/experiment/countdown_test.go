package experiment

import (
	"testing"
	"time"
)

// TestCountdownLooksRarelyAndSeesTheEnd also covers a count that does not fall at first.
func TestCountdownLooksRarelyAndSeesTheEnd(t *testing.T) {
	const partitions, delay = 8000, 100 * time.Millisecond
	for _, each := range []time.Duration{100 * time.Microsecond, 3 * time.Millisecond} {
		var c countdown
		polls, now, end := 0, time.Duration(0), delay+partitions*each
		for ; now < end; polls++ {
			now += c.next(time.Unix(0, int64(now)), partitions-int64(max(now-delay, 0)/each))
		}
		if polls > 40 || now-end > shortestPause {
			t.Errorf("one in %v: %d looks, and the end is seen %v late", each, polls, now-end)
		}
	}
}
