package catalog

import (
	"fmt"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// The names of the settings of scheduled queues.
const (
	QueueSchedule           = "share.schedule"
	QueueDelay              = "share.delay.ms"
	QueueScheduleProtection = "share.schedule.protection"
	// MaxTimestampAhead is the topic setting that limits how far ahead a record can be scheduled.
	MaxTimestampAhead = maxAheadSetting
)

// ScheduleByTimestamp is the value of QueueSchedule that makes a record's timestamp its due time.
const ScheduleByTimestamp = "timestamp"

var scheduleSettings = []Setting{
	choice(QueueSchedule, "with `timestamp`, a record is not delivered before the time in its timestamp",
		"none", ScheduleByTimestamp).addedAt(Scheduling),
	delaySetting(),
	boolean(QueueScheduleProtection, true, "whether to reject settings of the queue, its topics and the cluster that "+
		"could delete or deliver a record before it is due").addedAt(Scheduling),
}

func delaySetting() Setting {
	s := integer(QueueDelay, "ms", 0, 0, queues.MaxScheduleDelay.Milliseconds(),
		"time after a record's timestamp before which the record is not delivered").addedAt(Scheduling)
	s.Type = TypeLong
	return s
}

// schedule is a queue's settings for scheduling.
type schedule struct {
	byTimestamp bool
	delay       time.Duration
	protected   bool
}

func scheduleOf(v groupValues) schedule {
	return schedule{
		byTimestamp: v[QueueSchedule] == ScheduleByTimestamp, delay: v.duration(QueueDelay),
		protected: v[QueueScheduleProtection] != "false",
	}
}

func (s schedule) enabled() bool { return s.byTimestamp || s.delay > 0 }

// hazards says how each setting of a topic could delete or deliver a record before it is due. Unused
// elements are empty. A copy that is still loading follows its source, which has made these checks.
func (s schedule) hazards(t *Topic) (all [5]string) {
	if !s.enabled() || !s.protected || t.Restore.Phase == RestoreLoading {
		return all
	}
	confirmed := *t
	confirmed.Restore = RestoreState{}
	e := confirmed.Effective()
	if e.Compaction.Enabled {
		all[0] = CleanupPolicy + "=compact can delete records"
	}
	if e.Retention.BySize {
		all[1] = fmt.Sprintf("%s=%d can delete records", RetentionBytes, e.Retention.Bytes)
	}
	if e.Retention.ByAge && s.delay > 0 && e.Retention.Millis <= s.delay.Milliseconds() {
		all[2] = fmt.Sprintf("%s=%d, which is not above %s=%d, can delete records",
			RetentionMillis, e.Retention.Millis, QueueDelay, s.delay.Milliseconds())
	}
	if e.Tiering.Discard {
		all[3] = deleteOnDisable + "=true can delete tiered records"
	}
	if e.AppendTime && s.byTimestamp {
		all[4] = timestampType + "=" + appendTime + " replaces the due times, and so delivers records"
	}
	return all
}

// checkHazards rejects the hazards that a change adds to a topic of a queue.
func checkHazards(t *Topic, before, after [5]string) error {
	for i, hazard := range after {
		if hazard != "" && before[i] == "" {
			return errUnscheduled(fmt.Sprintf("%s of topic %q", hazard, t.Name))
		}
	}
	return nil
}

// errUnscheduled does not name the queue, which the client may not be allowed to see.
func errUnscheduled(what string) error {
	return fmt.Errorf("%s before they are due in a scheduled queue; to accept that, set %s=false on that queue: %w",
		what, QueueScheduleProtection, ErrInvalidSetting)
}

// checkScheduledTopic rejects a topic that a queue with the given settings is about to read.
func checkScheduledTopic(settings groupValues, t *Topic) error {
	return checkHazards(t, [5]string{}, scheduleOf(settings).hazards(t))
}

// checkScheduledReaders rejects a change of a topic's own or inherited settings that endangers the
// records of a scheduled queue.
func (s *State) checkScheduledReaders(t, after *Topic) error {
	for _, queue := range s.QueuesOf(t.ID) {
		schedule := scheduleOf(s.GroupSettings.At(queue))
		if err := checkHazards(t, schedule.hazards(t), schedule.hazards(after)); err != nil {
			return err
		}
	}
	return nil
}

// checkScheduledDefaults is checkScheduledReaders for new cluster settings.
func (s *State) checkScheduledDefaults(settings map[string]string) error {
	in := inheritedFrom(settings)
	for topic := range s.queueIndex.readers.Keys() {
		t := s.Topics.At(topic)
		changed := *t
		changed.Inherited = in.of(t)
		if err := s.checkScheduledReaders(t, &changed); err != nil {
			return fmt.Errorf("a topic without a value of its own inherits this default: %w", err)
		}
	}
	return nil
}

// checkSchedule rejects new settings of a queue that contradict scheduling, or endanger its records.
// The catalog does not know whether any records wait.
func (s *State) checkSchedule(queue string, settings groupValues) error {
	before, after := scheduleOf(s.GroupSettings.At(queue)), scheduleOf(settings)
	if after.enabled() && settings[QueueOrder] == "key" {
		return fmt.Errorf("%s=key cannot be combined with %s or %s: %w", QueueOrder, QueueSchedule, QueueDelay, ErrInvalidSetting)
	}
	q := s.Queue(queue)
	if q == nil || !after.protected {
		return nil
	}
	mayWait := s.readsDeletedTopic(queue)
	for topic := range q.Topics.Keys() {
		t := s.Topics.At(topic)
		if err := checkHazards(t, before.hazards(t), after.hazards(t)); err != nil {
			return err
		}
		mayWait = mayWait || t.Restore.Phase != RestoreLoading
	}
	switch {
	case mayWait && before.enabled() && !after.enabled():
		return errUnscheduled("turning scheduling off delivers the waiting records")
	case mayWait && after.delay < before.delay:
		return errUnscheduled("a lower " + QueueDelay + " delivers the waiting records")
	}
	return nil
}

func (s *State) readsDeletedTopic(queue string) bool {
	for suspended := range s.queueIndex.suspended.Values() {
		if suspended.name == queue {
			return true
		}
	}
	return false
}

// ProtectsDeletedSchedule reports whether a queue may have protected records in a deleted topic.
func (s *State) ProtectsDeletedSchedule(queue string) bool {
	schedule := scheduleOf(s.GroupSettings.At(queue))
	return schedule.enabled() && schedule.protected && s.readsDeletedTopic(queue)
}

// Scheduled reports whether a queue with the given stored settings holds records back until they are due.
func Scheduled(settings map[string]string) bool { return scheduleOf(settings).enabled() }

// DeliversSooner reports whether a queue with the stored settings after could deliver a record that is not
// due under those before.
func DeliversSooner(before, after map[string]string) bool {
	b, a := scheduleOf(before), scheduleOf(after)
	return b.enabled() && !a.enabled() || a.delay < b.delay
}

// ProtectsSchedule reports whether a queue's scheduled records in a topic must not be skipped.
func (s *State) ProtectsSchedule(queue string, topic id.TopicID) bool {
	t := s.Topics.At(topic)
	return t != nil && t.Restore.Phase != RestoreLoading && scheduleOf(s.GroupSettings.At(queue)).protected
}
