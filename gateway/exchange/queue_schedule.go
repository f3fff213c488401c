package exchange

import (
	"cmp"
	"fmt"
	"math"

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

func errScheduled(why string) error {
	return fmt.Errorf("the queue %s; to give them up, use `troupe queue delete --force`, or set %s=false on the queue: %w",
		why, catalog.QueueScheduleProtection, queues.ErrInUse)
}

// checkNothingScheduled completes with queues.ErrInUse if a queue has protected records that are not due.
func (q *Queues) checkNothingScheduled(name string, statuses []QueueStatus, done func(error)) {
	config, errs := q.broker.Catalog().QueueSettings(name), make([]error, len(statuses))
	each(len(statuses), partitionWindow, func(i int, next func()) {
		s := &statuses[i]
		if !q.protectsSchedule(&config, s.Partition) {
			next()
			return
		}
		q.skipsScheduled(&config, s, math.MaxInt64, func(skips bool, err error) {
			if errs[i] = err; skips && err == nil {
				errs[i] = errScheduled("has scheduled records that are not due yet")
			}
			next()
		})
	}, func() { done(cmp.Or(errs...)) })
}
