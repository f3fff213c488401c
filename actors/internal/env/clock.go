package env

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Clock is the broker's only source of time.
type Clock interface {
	// Now reads the wall clock and the monotonic clock. Measure durations with Moment.Elapsed,
	// never with Moment.Time, which can jump.
	Now() partitions.Moment
	// After calls f once, after d, on any goroutine; f must only send a message. The returned function cancels it.
	After(d time.Duration, f func()) (cancel func())
}

// RealClock implements Clock with the system's clocks.
type RealClock struct{}

// processBegan is the origin of Moment.Elapsed.
var processBegan = time.Now()

// TickTime is the time between two ticks.
const TickTime = partitions.TickMillis * time.Millisecond

// Now reads the wall clock and the monotonic clock.
func (RealClock) Now() partitions.Moment {
	now := time.Now()
	return partitions.Moment{Time: id.Timestamp(now.UnixMilli()), Elapsed: now.Sub(processBegan)}
}

// After calls f on a goroutine of its own after d.
func (RealClock) After(d time.Duration, f func()) (cancel func()) {
	t := time.AfterFunc(d, f)
	return func() { t.Stop() }
}
