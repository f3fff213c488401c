package main

import "time"

// limits is the speed of a device. Reads and writes share it.
type limits struct {
	latency    time.Duration
	mbps, iops float64
}

// slowLimits is the speed of a degraded device.
var slowLimits = limits{latency: 100 * time.Millisecond, mbps: 2, iops: 100}

const (
	// operationBytes is the most that counts as one operation.
	operationBytes = 256 << 10
	// burst is the idle time for which a device gets credit.
	burst = 50 * time.Millisecond
)

// operations returns how many operations a read or write of n bytes counts as.
func operations(n int) int { return (n + operationBytes - 1) / operationBytes }

// throttle enforces limits.
type throttle struct{ bytes, operations tokenBucket }

// delay returns how long a read or write of n bytes takes.
func (t *throttle) delay(l limits, now time.Time, n int) time.Duration {
	return max(l.latency, t.bytes.take(now, float64(n)/1e6/l.mbps), t.operations.take(now, float64(operations(n))/l.iops))
}

// tokenBucket measures its tokens in time.
type tokenBucket struct{ emptyUntil time.Time }

// take removes tokens, and returns how long to wait for them.
func (b *tokenBucket) take(now time.Time, seconds float64) time.Duration {
	if full := now.Add(-burst); b.emptyUntil.Before(full) {
		b.emptyUntil = full
	}
	b.emptyUntil = b.emptyUntil.Add(time.Duration(seconds * float64(time.Second)))
	return b.emptyUntil.Sub(now)
}
