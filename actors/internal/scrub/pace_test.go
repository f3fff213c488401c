package scrub

import (
	"testing"
	"time"
)

func TestScrubRate(t *testing.T) {
	const tb = 1e12
	for _, c := range []struct{ left, hours, megabytes int64 }{
		{4 * tb, 0, 57}, {tb, 1, 57}, {4 * tb, 6, 84}, {4 * tb, 19, 115}, {0, 100, 115},
	} {
		if got := scrubRate(4*tb, c.left, time.Duration(c.hours)*time.Hour, 24*time.Hour); got/1e6 != c.megabytes {
			t.Errorf("%+v: got %d bytes per second", c, got)
		}
	}
}
