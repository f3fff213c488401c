package actors

import (
	"sync/atomic"
	"time"

	"troupe/partitions/replica"
)

// scheduleCaches divides a broker's memory for the next records of scheduled queues. They are not part
// of the tail caches, which a busy broker drops all the time.
type scheduleCaches struct {
	holders atomic.Int64 // partitions that have such records in memory
}

// scheduleCacheBytes is replica.Options.ScheduleCacheBytes.
func (s *shared) scheduleCacheBytes() int {
	return int(s.limits.CacheBytes / max(s.schedules.holders.Load(), 1))
}

// scheduleRunner is the part of a queueRunner for scheduled queues.
type scheduleRunner struct {
	featureBase
	holds bool // it counts among scheduleCaches.holders
	// A timer sends tendQueues at releaseAt, unless cancel is nil.
	releaseAt time.Duration
	cancel    func()
}

func (r *scheduleRunner) endTurn(self *replica.Replica) {
	at, cached := self.Queues().Schedule()
	r.hold(cached)
	if at != replica.NoDeadline {
		r.startTimer(at)
	}
}

func (r *scheduleRunner) stop() {
	r.hold(false)
	r.stopTimer()
}

func (r *scheduleRunner) hold(holds bool) {
	switch {
	case holds && !r.holds:
		r.schedules.holders.Add(1)
	case !holds && r.holds:
		r.schedules.holders.Add(-1)
	}
	r.holds = holds
}

// startTimer serves the queues when a record falls due, rather than at the next tick.
func (r *scheduleRunner) startTimer(at time.Duration) {
	now := r.seams.Clock.Now().Elapsed
	if r.cancel != nil && now < r.releaseAt && r.releaseAt <= at+time.Millisecond {
		return
	}
	if r.stopTimer(); now < at+tickTime { // otherwise the queues cannot be served at the moment
		r.releaseAt = max(at, now+time.Millisecond)
		r.cancel = r.sendAfter(r.releaseAt-now, r.pid, tendQueues{})
	}
}

func (r *scheduleRunner) stopTimer() {
	if r.cancel != nil {
		r.cancel()
		r.cancel = nil
	}
}
