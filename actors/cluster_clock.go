package actors

import (
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// clusterClock is the Clock of all actors. It shows the local wall clock, unless that is far from the
// time that other brokers have confirmed (peer_clocks.go). Then it continues the confirmed time with the
// monotonic clock.
type clusterClock struct {
	Clock // the local one
	// verdict is never modified. It is nil until the clocks have been compared. Only the ticker replaces it.
	verdict atomic.Pointer[clockVerdict]
}

// clockVerdict is the result of comparing the local wall clock with the others.
type clockVerdict struct {
	replica.ClockStatus
	// known is the latest reading of the time that a majority has shown. It is zero if Confirmed is.
	known partitions.Moment
	// settled is set once running brokers have disagreed with it for clockSettleTime, or from the start.
	settled bool
	// unheard is set if no other broker has sent its time.
	unheard bool
	problem string // a message for operators; "" exactly if Agreed
}

// timeAt continues the known time to a monotonic time.
func (v *clockVerdict) timeAt(elapsed time.Duration) id.Timestamp {
	return v.known.Time + id.Timestamp((elapsed - v.known.Elapsed).Milliseconds())
}

// correct returns a local reading with the time that the broker uses. v may be nil.
func (v *clockVerdict) correct(now partitions.Moment) partitions.Moment {
	if v != nil && v.known != (partitions.Moment{}) && !withinSkew(v.timeAt(now.Elapsed), now.Time) {
		now.Time = v.timeAt(now.Elapsed)
	}
	return now
}

// Now implements Clock.
func (c *clusterClock) Now() partitions.Moment { return c.verdict.Load().correct(c.local()) }

func (c *clusterClock) local() partitions.Moment { return c.Clock.Now() }

// forClients is Now, but follows a jump ahead until the other brokers have contradicted it. Otherwise
// valid timestamps would be rejected, and records backdated, after the machine has slept.
func (c *clusterClock) forClients() partitions.Moment {
	v, local := c.verdict.Load(), c.local()
	if now := v.correct(local); now.Time >= local.Time || v.settled {
		return now
	}
	return local
}
