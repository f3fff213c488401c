package exchange

import (
	"cmp"
	"fmt"
	"math"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// protectsSchedule reports whether a queue must not skip the records of a partition that are not due.
func (q *Queues) protectsSchedule(config *queues.Config, p id.Partition) bool {
	return config.Scheduled && q.broker.Catalog().ProtectsSchedule(config.Name, p.Topic)
}

// skipsScheduled reports whether a queue could skip a record that is not due if it moved to an offset. It
// searches the log, because the leader may not have examined the newest records yet.
func (q *Queues) skipsScheduled(config *queues.Config, s *QueueStatus, to id.Offset, done func(bool, error)) {
	notDue := q.broker.Now().Time - id.Timestamp(config.Delay.Milliseconds()) + 1
	find := partitions.ListOffsets{At: partitions.OffsetAtTime, Time: max(notDue, 0), Isolation: partitions.ReadUncommitted}
	q.broker.ListOffsets(s.Partition, find, func(a partitions.OffsetAnswer) {
		skips := a.Offset < min(to, a.HighWatermark)
		if skips && s.Started { // that record may be aborted or passed, which only the leader knows
			skips = to > s.Start && (min(to, a.HighWatermark) > s.Next || s.Schedule != nil && s.Schedule.Scheduled > 0)
		}
		done(skips, nothingDone(a.Err))
	})
}

// checkReset passes the position of a reset on, unless it skips protected records. It resolves queues.End
// first, so that the records that arrive meanwhile are kept.
func (q *Queues) checkReset(config *queues.Config, s *QueueStatus, to id.Offset, done func(id.Offset, error)) {
	q.broker.ListOffsets(s.Partition, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
		switch {
		case a.Err != nil:
			done(0, a.Err)
			return
		case to != queues.End:
			to = min(to, a.HighWatermark)
		case config.ReadCommitted:
			to = a.Withheld.StableOffset(a.HighWatermark)
		default:
			to = a.HighWatermark
		}
		q.skipsScheduled(config, s, to, func(skips bool, err error) {
			if skips && err == nil {
				err = fmt.Errorf("the reset could skip scheduled records that are not due yet; to accept that, set "+
					"%s=false on the queue: %w", catalog.QueueScheduleProtection, queues.ErrInvalid)
			}
			done(to, err)
		})
	})
}

// errScheduled refuses a deletion. Its advice repeats the topics, or it would delete the whole queue.
func errScheduled(state *catalog.State, c catalog.DeleteQueue, why string) error {
	arguments := access.ShellWord(c.Name)
	for _, topic := range c.Topics {
		name := "TOPIC"
		if t := state.Topics.At(topic); t != nil {
			name = string(t.Name)
		}
		arguments += " --topic " + name
	}
	return fmt.Errorf("the queue %s; to go on, use `troupe queue delete %s --force`, or set %s=false on the queue; "+
		"the records then stay in their topic, and a queue without a schedule delivers them at once: %w",
		why, arguments, catalog.QueueScheduleProtection, queues.ErrInUse)
}

// checkNothingScheduled completes with queues.ErrInUse if a queue has protected records that are not due.
func (q *Queues) checkNothingScheduled(c catalog.DeleteQueue, statuses []QueueStatus, done func(error)) {
	config, errs := q.broker.Catalog().QueueSettings(c.Name), make([]error, len(statuses))
	each(len(statuses), partitionWindow, func(i int, next func()) {
		s := &statuses[i]
		if !q.protectsSchedule(&config, s.Partition) {
			next()
			return
		}
		q.skipsScheduled(&config, s, math.MaxInt64, func(skips bool, err error) {
			if errs[i] = err; skips && err == nil {
				errs[i] = errScheduled(q.broker.Catalog(), c, "has scheduled records that are not due yet")
			}
			next()
		})
	}, func() { done(cmp.Or(errs...)) })
}
