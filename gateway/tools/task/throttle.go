package task

import (
	"context"
	"sync"
	"time"
)

// Throttle limits the bytes per second of all workers together.
type Throttle struct {
	Rate int64 // 0 is no limit

	mu   sync.Mutex
	paid time.Time // when the bytes so far will be within the rate
}

// Delay accounts for n bytes that were transferred, and returns how long to pause.
func (t *Throttle) Delay(now time.Time, n int) time.Duration {
	// The time that the transfer itself took counts, but idle time earns no more credit than this.
	const burst = 100 * time.Millisecond
	if t.Rate == 0 {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if earliest := now.Add(-burst); t.paid.Before(earliest) {
		t.paid = earliest
	}
	t.paid = t.paid.Add(time.Duration(float64(n) / float64(t.Rate) * float64(time.Second)))
	return max(t.paid.Sub(now), 0)
}

// Wait pauses for the Delay of n bytes.
func (t *Throttle) Wait(ctx context.Context, n int) error {
	if d := t.Delay(time.Now(), n); d > 0 {
		return Sleep(ctx, d)
	}
	return ctx.Err()
}
