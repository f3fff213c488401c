package compacting

import (
	"testing"
	"time"
)

func TestCompactionPause(t *testing.T) {
	s := &Services{Config: Config{Limits: Limits{CompactionBytes: 10 << 20}}}
	for _, c := range []struct {
		written int64 // in one tick
		want    time.Duration
	}{{0, 0}, {1, 90 * time.Millisecond}, {128 << 10, 40 * time.Millisecond}, {1 << 30, 0}} {
		s.CountAppended(c.written)
		s.Tick()
		if got := s.Pause(1<<20, 10*time.Millisecond); got != c.want {
			t.Errorf("with %d bytes per tick: %v, want %v", c.written, got, c.want)
		}
	}
	for range 200 {
		s.Tick()
	}
	if got := s.Pause(1<<30, 0); got != 0 {
		t.Errorf("10 s after the last write: %v", got)
	}
}
