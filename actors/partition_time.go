package actors

import (
	"sync/atomic"

	"troupe/partitions/id"
)

// timeRange is a partition's Replica.TimeRange. The ticker compares it with the time, so a partition gets
// no message unless it must be redated.
type timeRange struct{ first, next atomic.Int64 }

func (r *timeRange) publish(first, next id.Timestamp) {
	r.first.Store(int64(first))
	r.next.Store(int64(next))
}

// checkTimes wakes the leaders whose state does not fit the time, and logs if it is in the future.
func (t *ticker) checkTimes(all []*address) {
	if !t.clocks.agrees() {
		return
	}
	now, ahead := int64(t.seams.Clock.Now().Time), false
	for _, a := range all {
		future := now < a.times.first.Load()
		if a.leads.Load() == 0 || !future && now < a.times.next.Load() {
			continue
		}
		if future && !ahead && !t.timeAhead {
			t.log.Warn("partitions have a time in the future, which delays compaction and expiry",
				"example", t.title(a.partition),
				"next", "check the clock; if it is right, this is repaired automatically")
		}
		ahead = ahead || future
		a.schedule.changedAt = t.last
		if !a.retains.Load() {
			t.send(a.pid, retain{})
		}
	}
	t.timeAhead = ahead
}
