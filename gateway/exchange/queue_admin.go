package exchange

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

var errReservedName = fmt.Errorf("names that begin with %q are reserved for the brokers' own queues: %w",
	catalog.RedrivePrefix, groups.ErrInvalidGroup)

// ValidateQueueName returns groups.ErrInvalidGroup, wrapped, for a name that clients cannot use.
func ValidateQueueName(name string) error {
	switch {
	case name == "" || len(name) > catalog.MaxQueueNameBytes:
		return fmt.Errorf("the name has %d bytes: must be 1 to %d: %w", len(name), catalog.MaxQueueNameBytes,
			groups.ErrInvalidGroup)
	case strings.HasPrefix(name, catalog.RedrivePrefix):
		return errReservedName
	}
	return nil
}

// CheckQueueTopics returns *access.Denied unless the client may read every topic of a queue. A change
// to the whole queue needs that: dead letters, for example, would hand it the records of those topics.
func (s CatalogView) CheckQueueTopics(name string) error {
	for _, topic := range s.QueueTopicNames(name) {
		if err := s.Identity.RequireOnQueueTopic(s.Security, catalog.OperationRead, string(topic)); err != nil {
			return err
		}
	}
	return nil
}

// ChosenBy returns catalog.AlterSettings.ChosenBy for a client that names a dead-letter topic.
func (s CatalogView) ChosenBy() *catalog.Principal {
	return new(s.Identity.Principal())
}

// CheckLeaders completes with the error of a partition whose leader cannot confirm the log's end.
func (q *Queues) CheckLeaders(all []id.Partition, done func(error)) {
	errs := make([]error, len(all))
	each(len(all), partitionWindow, func(i int, next func()) {
		q.broker.ListOffsets(all[i], partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
			if a.Err != nil {
				errs[i] = fmt.Errorf("cannot find the end of partition %d: %w", all[i].Number, nothingDone(a.Err))
			}
			next()
		})
	}, func() { done(cmp.Or(errs...)) })
}

// CheckName checks that a new queue may have the name. If a consumer group has it, the error is
// groups.ErrOtherProtocol.
func (q *Queues) CheckName(name string, done func(error)) {
	if err := ValidateQueueName(name); err != nil {
		done(err)
		return
	}
	q.group(name, func(g *groups.Group, err error) {
		if g != nil && g.Kind != groups.Share {
			err = fmt.Errorf("a consumer group has this name; choose another name, or delete the group: %w",
				groups.ErrOtherProtocol)
		}
		done(err)
	})
}

// group returns the group with the name, or nil if there is none.
func (q *Queues) group(name string, done func(*groups.Group, error)) {
	q.broker.Coordinate(&groups.Describe{Group: name}, func(a groups.Answer) {
		switch err := a.Refused(); {
		case err == nil:
			done(&a.(*groups.Described).Group, nil)
		case errors.Is(err, groups.ErrUnknownGroup):
			done(nil, nil)
		default:
			done(nil, nothingDone(err))
		}
	})
}

// nothingDone converts the error of a read that precedes a change, whose outcome is never unknown.
func nothingDone(err error) error {
	if errors.Is(err, partitions.ErrOutcomeUnknown) {
		return fmt.Errorf("%v: %w", err, partitions.ErrNotReady)
	}
	return err
}

// Members counts the Kafka share consumers of a queue.
func (q *Queues) Members(name string, done func(int, error)) {
	q.group(name, func(g *groups.Group, err error) {
		if g == nil || g.Kind != groups.Share {
			done(0, err)
			return
		}
		done(len(g.Members), nil)
	})
}

// QueueStatus is a queue's state in one partition.
type QueueStatus struct {
	Partition id.Partition
	Err       error
	queues.Status
	// Oldest is the timestamp of the batch that holds the oldest unfinished record. It is -1 if there is
	// none, if it cannot be read, or if it was not asked for. In a scheduled queue it is a due time.
	Oldest id.Timestamp
}

// DescribeOptions selects the parts of a QueueStatus that cost more.
type DescribeOptions struct {
	Unfinished bool // Status.Unfinished
	Oldest     bool // reads one batch per partition
}

// oldestWindow is how many batches a Describe reads at the same time.
const oldestWindow = 8

// Describe returns the queue's state in each partition, in the order given.
func (q *Queues) Describe(name string, all []id.Partition, o DescribeOptions, done func([]QueueStatus)) {
	statuses := make([]QueueStatus, len(all))
	finish := func() { done(statuses) }
	each(len(all), partitionWindow, func(i int, next func()) {
		q.Do(name, all[i], queues.Request{Op: queues.OpDescribe, Detail: o.Unfinished}, func(a queues.Answer) {
			statuses[i] = QueueStatus{Partition: all[i], Err: nothingDone(a.Err), Oldest: noTimestamp}
			if a.Err == nil {
				statuses[i].Status = *a.Status
			}
			next()
		})
	}, func() {
		if !o.Oldest {
			finish()
			return
		}
		each(len(all), oldestWindow, func(i int, next func()) {
			q.Oldest(all[i], &statuses[i].Status, func(t id.Timestamp) {
				statuses[i].Oldest = t
				next()
			})
		}, finish)
	})
}

// Oldest finds QueueStatus.Oldest for a status. It uses only the batch's header, because a completion
// must not decompress.
func (q *Queues) Oldest(p id.Partition, s *queues.Status, done func(id.Timestamp)) {
	if s.Lag() == 0 {
		done(noTimestamp)
		return
	}
	start, schedule := s.Start, s.Schedule
	if schedule != nil {
		start = schedule.Head
	}
	q.broker.Fetch(p, partitions.Fetch{Offset: max(start, s.LogStart), MaxBytes: 1}, func(a partitions.FetchAnswer) {
		oldest := noTimestamp
		for _, b := range a.Batches {
			if h, err := batch.ParseHeader(b); err == nil && h.Records > 0 {
				oldest = min(h.FirstTimestamp, h.MaxTimestamp)
				if h.AppendTime() {
					oldest = h.MaxTimestamp
				}
				if schedule != nil && h.MaxTimestamp >= 0 { // the batch's other records may have been due long ago
					oldest = h.MaxTimestamp + id.Timestamp(schedule.Delay.Milliseconds())
				}
				break
			}
		}
		if schedule != nil && schedule.NextDue != 0 && (oldest < 0 || schedule.NextDue < oldest) {
			oldest = schedule.NextDue
		}
		if a.Lease != nil {
			a.Lease.Release()
		}
		done(oldest)
	})
}

// checkUnused returns the partitions' states, or queues.ErrInUse if the queue has Kafka members or
// locked records in one of the partitions.
func (q *Queues) checkUnused(name string, all []id.Partition, done func([]QueueStatus, error)) {
	q.Members(name, func(members int, err error) {
		if members > 0 {
			err = fmt.Errorf("the queue has active Kafka share consumers (%d); stop them first: %w", members, queues.ErrInUse)
		}
		if err != nil {
			done(nil, err)
			return
		}
		q.Describe(name, all, DescribeOptions{}, func(statuses []QueueStatus) {
			var locked int64
			for i := range statuses {
				locked += statuses[i].Locked
			}
			if locked > 0 {
				err = fmt.Errorf("workers still hold locks on records (%d); stop the workers, and wait until the locks "+
					"are released or have expired: %w", locked, queues.ErrInUse)
			}
			done(statuses, err)
		})
	})
}

// QueueReset moves a queue in one partition.
type QueueReset struct {
	Partition id.Partition
	// Offset is the position, which is clamped to the log: 0 is the earliest record, and queues.End the
	// end. With ByTime, the position is the first record at or after Time. With ByPolicy, it is where a
	// new queue with the same start policy would begin. Reset sets Offset to the resulting position.
	Offset           id.Offset
	ByTime, ByPolicy bool
	Time             id.Timestamp
	// Unfinished lists offsets below the position that are delivered too.
	Unfinished []queues.Span

	Err    error
	Before id.Offset // the previous start; -1 if the queue had not started

	// Zones are the scheduled records below the position.
	Zones []queues.Zone
	// Kept is queues.Request.Kept.
	Kept []queues.Span
	// Delays is queues.Request.Delays.
	Delays []queues.Delay
}

// Reset moves a queue that is open for the partitions' topics. If it completes with an error, such as
// queues.ErrInUse, nothing has changed. Otherwise each of the resets has its result. A dry run only
// finds the positions, and works while the queue is in use.
func (q *Queues) Reset(name string, resets []QueueReset, dryRun bool, done func(error)) {
	all := make([]id.Partition, len(resets))
	for i := range resets {
		all[i] = resets[i].Partition
	}
	config := q.broker.Catalog().QueueSettings(name)
	apply := func(statuses []QueueStatus, err error) {
		if err != nil {
			done(err)
			return
		}
		each(len(resets), partitionWindow, func(i int, next func()) {
			q.reset(&config, &resets[i], &statuses[i], dryRun, next)
		}, func() { done(nil) })
	}
	if dryRun {
		q.Describe(name, all, DescribeOptions{}, func(statuses []QueueStatus) { apply(statuses, nil) })
		return
	}
	q.checkUnused(name, all, apply)
}

func (q *Queues) reset(config *queues.Config, r *QueueReset, status *QueueStatus, dryRun bool, done func()) {
	r.Before = -1
	if status.Started {
		r.Before = status.Start
	}
	moveTo := func(offset id.Offset, err error) {
		switch {
		case err != nil:
			r.Err = nothingDone(err)
		case dryRun && offset == queues.End && config.ReadCommitted:
			latest := partitions.ListOffsets{At: partitions.OffsetLatest}
			q.broker.ListOffsets(r.Partition, latest, func(a partitions.OffsetAnswer) {
				r.Offset, r.Err = max(a.Withheld.StableOffset(a.HighWatermark), a.LogStart), a.Err
				done()
			})
			return
		case dryRun && offset == queues.End:
			r.Offset = status.HighWatermark
		case dryRun:
			r.Offset = max(min(offset, status.HighWatermark), status.LogStart)
		default:
			request := queues.Request{
				Op: queues.OpReset, Offset: offset, Spans: r.Unfinished, Zones: r.Zones, Kept: r.Kept, Delays: r.Delays,
			}
			q.Do(config.Name, r.Partition, request, func(a queues.Answer) {
				r.Err = a.Err
				if a.Err == nil {
					r.Offset = a.Status.Next
				}
				done()
			})
			return
		}
		done()
	}
	if move := moveTo; len(r.Zones) == 0 && q.protectsSchedule(config, r.Partition) {
		moveTo = func(offset id.Offset, err error) {
			if err != nil {
				move(offset, err)
				return
			}
			q.checkReset(config, status, offset, move)
		}
	}
	if r.ByPolicy {
		switch startPolicy(q.broker.Catalog(), config, r.Partition.Topic) {
		case queues.StartByAge:
			r.ByTime, r.Time = true, q.startTime(config)
		case queues.StartLatest:
			r.Offset = queues.End
		default:
			r.Offset = 0
		}
	}
	if !r.ByTime || status.Err != nil {
		moveTo(r.Offset, status.Err)
		return
	}
	q.findTime(r.Partition, config, r.Time, func(a partitions.OffsetAnswer) { moveTo(a.Offset, a.Err) })
}

// Delete deletes a queue, or its state in some topics. Deleting the whole queue also deletes its
// Kafka group and its redrive position. The error is queues.ErrInUse if the queue has Kafka
// members. Unless force is set, the same holds if records are locked or scheduled, and the error is a
// partition's if that cannot be checked.
func (q *Queues) Delete(c catalog.DeleteQueue, force bool, done func(error)) {
	state := q.broker.Catalog()
	if err := c.Check(state); err != nil {
		done(err)
		return
	}
	if len(c.Topics) == 0 && !force && state.ProtectsDeletedSchedule(c.Name) {
		done(errScheduled(state, c, "may have scheduled records in a deleted topic that can still be undeleted"))
		return
	}
	var all []id.Partition
	if queue := state.Queue(c.Name); queue != nil && !force {
		topics := slices.Collect(queue.Topics.Keys())
		if len(c.Topics) > 0 {
			topics = slices.DeleteFunc(topics, func(t id.TopicID) bool { return !slices.Contains(c.Topics, t) })
		}
		all = PartitionsOf(state, topics)
	}
	q.checkDeletable(c, all, func(err error) {
		switch {
		case err != nil:
			done(err)
		case len(c.Topics) > 0:
			q.broker.ChangeQueues(c, done)
		default: // the queue goes last, so that a retry finds it
			q.deleteCompanions(c.Name, func(err error) {
				if err != nil {
					done(err)
					return
				}
				q.broker.ChangeQueues(c, done)
			})
		}
	})
}

// checkDeletable completes with the error of Delete for some partitions.
func (q *Queues) checkDeletable(c catalog.DeleteQueue, all []id.Partition, done func(error)) {
	q.checkUnused(c.Name, all, func(statuses []QueueStatus, err error) {
		for i := 0; err == nil && i < len(statuses); i++ {
			if err = statuses[i].Err; err != nil {
				err = fmt.Errorf("cannot check partition %d for locked records (a forced deletion skips this check): %w",
					statuses[i].Partition.Number, err)
			}
		}
		if err != nil {
			done(err)
			return
		}
		q.checkNothingScheduled(c, statuses, done)
	})
}

// deleteCompanions deletes a queue's share group and its redrive position, if they exist.
func (q *Queues) deleteCompanions(name string, done func(error)) {
	deletePosition := func(err error) {
		position := catalog.DeleteQueue{Name: catalog.RedrivePrefix + name}
		if err != nil || q.broker.Catalog().Queue(position.Name) == nil {
			done(err)
			return
		}
		q.broker.ChangeQueues(position, done)
	}
	q.group(name, func(g *groups.Group, err error) {
		if g == nil || g.Kind != groups.Share {
			deletePosition(err)
			return
		}
		q.broker.Coordinate(&groups.Delete{Group: name}, func(a groups.Answer) { deletePosition(a.Refused()) })
	})
}
