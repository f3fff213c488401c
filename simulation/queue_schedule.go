package simulation

import (
	"math/rand/v2"
	"strconv"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// queueSchedule gives the jobs of some runs due times, and makes their queues wait for them.
type queueSchedule struct {
	random  *rand.Rand
	enabled bool
}

// scheduleSettings are a queue's settings for scheduling.
type scheduleSettings struct {
	// known is set if the queue has ever been scheduled, and on while it is.
	known, on bool
	// declared is set if the queue says that it is not scheduled, as its workers need beside one that is.
	declared bool
	delay    time.Duration
}

// maxJobLead bounds how far a job's due time is ahead.
const maxJobLead = 12 * time.Second

func newQueueSchedule(w *World) queueSchedule {
	r := w.streams.Named("queue schedule")
	return queueSchedule{random: r, enabled: engine.Chance(r, 40)}
}

// configure decides whether a new queue is scheduled. A brief queue is not, because a late request can
// create it again without settings.
func (s *queueSchedule) configure(q *simulatedQueue) {
	if !s.enabled || q.role == briefQueue || q.role == rewoundQueue && engine.Chance(s.random, 30) {
		q.requested.schedule.declared = s.enabled
		return
	}
	q.requested.KeyOrder, q.requested.schedule = false, scheduleSettings{known: true, on: true}
	if engine.Chance(s.random, 40) {
		q.requested.schedule.delay = time.Duration(engine.Between(s.random, 1, 1500)) * time.Millisecond
	}
}

// lead draws how far ahead a job's timestamp is.
func (s *queueSchedule) lead() id.Timestamp {
	if !s.enabled || engine.Chance(s.random, 40) {
		return 0
	}
	limit := []time.Duration{200 * time.Millisecond, 3 * time.Second, maxJobLead}[s.random.IntN(3)]
	return id.Timestamp(s.random.Int64N(limit.Milliseconds()))
}

// addTo adds the settings by their names. The jobs topic may be compacted or limited by size, which
// protection would reject.
func (s scheduleSettings) addTo(named map[string]string) {
	if s.declared {
		named[catalog.QueueSchedule] = "none"
	}
	if !s.known {
		return
	}
	named[catalog.QueueScheduleProtection], named[catalog.QueueSchedule], named[catalog.QueueDelay] = "false", "none", "0"
	if s.on {
		named[catalog.QueueSchedule] = catalog.ScheduleByTimestamp
		named[catalog.QueueDelay] = strconv.FormatInt(s.delay.Milliseconds(), 10)
	}
}

// checkDue checks that a record which has just been delivered is due by a clock that the brokers may trust.
func (x *queueWorkload) checkDue(log *queueLog, offset id.Offset, timestamp id.Timestamp) {
	w, s := x.world, log.queue.requested.schedule
	if !s.on {
		return
	}
	w.marks.count(MarkQueueScheduled)
	now, ahead := w.scheduler.Now(), time.Duration(0)
	for _, c := range w.believedClocks() {
		ahead = max(ahead, c.Ahead+2*time.Millisecond) // the broker adds up truncated times
	}
	if due := sinceEpoch(timestamp) + s.delay; due > now+ahead {
		w.violate(oracle.NewViolation("queue-not-due", "%s: offset %d was delivered at %v, but is due at %v, and no "+
			"credible clock was more than %v ahead", log.Name, offset, now, due, ahead))
	}
}

// unschedule turns scheduling off while the queues drain: at times at once, and otherwise if a wrong clock
// may be what they have been waiting for.
func (x *queueWorkload) unschedule(stalled time.Duration) {
	if x.busy > 0 || !x.schedule.enabled {
		return
	}
	if !engine.Chance(x.schedule.random, 1) && (len(x.world.wrongClocks) == 0 || stalled < 2*maxJobLead) {
		return
	}
	for _, q := range x.queues {
		if q.requested.schedule.known {
			q.requested.schedule.on = false
			x.busy++
			q.admin.configure(func() { x.busy-- })
		}
	}
}

// unfinished counts the records that a queue still has to deliver.
func unfinished(s *queues.Status) int64 {
	if s.Schedule != nil {
		return s.Lag() + s.Schedule.Scheduled
	}
	return s.Lag()
}
