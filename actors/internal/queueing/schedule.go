package queueing

import (
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/replica"
)

// scheduleRunner is the part of a Runner for scheduled queues.
type scheduleRunner struct {
	services *Services
	host     Host
	holds    bool // it counts among Services.holders
	// A timer sends Tend at releaseAt, unless cancel is nil.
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
		r.services.holders.Add(1)
	case !holds && r.holds:
		r.services.holders.Add(-1)
	}
	r.holds = holds
}

// startTimer serves the queues when a record falls due, rather than at the next tick.
func (r *scheduleRunner) startTimer(at time.Duration) {
	now := r.services.Broker.Now().Elapsed
	if r.cancel != nil && now < r.releaseAt && r.releaseAt <= at+time.Millisecond {
		return
	}
	if r.stopTimer(); now < at+env.TickTime { // otherwise the queues cannot be served at the moment
		r.releaseAt = max(at, now+time.Millisecond)
		r.cancel = r.services.Broker.SendAfter(r.releaseAt-now, r.host.Self(), Tend{})
	}
}

func (r *scheduleRunner) stopTimer() {
	if r.cancel != nil {
		r.cancel()
		r.cancel = nil
	}
}
