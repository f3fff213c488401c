package catalog

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// DueTimes says what becomes of a due time that a producer gives a record of a topic.
type DueTimes string

// The values are sent to clients, and never change.
const (
	DueTimesHonored     DueTimes = "honored"     // a scheduled queue waits for it
	DueTimesUnscheduled DueTimes = "unscheduled" // the topic has no scheduled queue
	DueTimesReplaced    DueTimes = "replaced"    // by the append time
)

// DueTimesOf returns what becomes of due times in a topic.
func (s *State) DueTimesOf(t *Topic) DueTimes {
	switch {
	case t.Effective().AppendTime:
		return DueTimesReplaced
	case s.hasScheduledQueue(t.ID):
		return DueTimesHonored
	}
	return DueTimesUnscheduled
}

// Refusal explains why a topic takes no record with a due time. It is nil for DueTimesHonored.
func (d DueTimes) Refusal(topic string) error {
	switch d {
	case DueTimesReplaced:
		return fmt.Errorf("topic %[1]s has %[2]s=%[3]s, which would replace the due time; run `troupe topic alter %[1]s "+
			"--set %[2]s=CreateTime`", topic, timestampType, appendTime)
	case DueTimesUnscheduled:
		return fmt.Errorf("topic %[1]s has no scheduled queue, so the records would be delivered at once; run `troupe queue "+
			"create NAME --topic %[1]s --scheduled`, or `troupe queue alter QUEUE --scheduled`", topic)
	}
	return nil
}

func (s *State) hasScheduledQueue(topic id.TopicID) bool {
	return slices.ContainsFunc(s.QueuesOf(topic), s.isScheduled)
}

func (s *State) isScheduled(queue string) bool { return Scheduled(s.GroupSettings.At(queue)) }

// A topic's scheduled queues and its other ones meet only if someone has chosen that: by creating an unscheduled queue
// explicitly beside a scheduled one, or by giving it QueueSchedule. The two checks below cover both orders.

// CheckWorkerOpen returns an error if a worker must not add topics to a queue, or create it with them, because that
// queue or another would deliver records before they are due. It is not part of OpenQueue.Check, because an explicit
// creation is a choice.
func (s *State) CheckWorkerOpen(queue string, topics ...id.TopicID) error {
	if settings := s.GroupSettings.At(queue); Scheduled(settings) || settings[QueueSchedule] != "" {
		return s.checkUnscheduledQueues(queue, settings, topics, func(string) bool { return false })
	}
	for _, topic := range topics {
		if s.QueueID(queue, topic) != 0 || !s.hasScheduledQueue(topic) && !s.awaitsScheduled(topic) {
			continue
		}
		return fmt.Errorf("topic %q has a scheduled queue, and queue %q would deliver its records before they are due; "+
			"check the queue's name, or first add the topic with `troupe queue create` or `troupe queue alter`, "+
			"or set %s for the group: %w", s.Topics.At(topic).Name, queue, QueueSchedule, ErrInvalidSetting)
	}
	return nil
}

// CheckUnscheduledQueues returns an error if a change of a queue's settings and topics gives a topic its first scheduled
// queue, while another would ignore the due times. The error names that queue only if visible allows it.
func (c AlterSettings) CheckUnscheduledQueues(s *State, added []id.TopicID, visible func(queue string) bool) error {
	if c.Scope != ScopeGroup {
		return nil
	}
	settings := s.GroupSettings.At(c.Name)
	if len(c.Set)+len(c.Unset) > 0 {
		settings, _ = c.result(s) // Check reports the error
	}
	if q := s.Queue(c.Name); q != nil {
		added = slices.AppendSeq(slices.Clip(added), q.Topics.Keys())
	}
	return s.checkUnscheduledQueues(c.Name, settings, added, visible)
}

// checkUnscheduledQueues covers some topics, and those that the queue awaits.
func (s *State) checkUnscheduledQueues(queue string, settings groupValues, topics []id.TopicID, visible func(string) bool) error {
	if schedule := scheduleOf(settings); !schedule.enabled() || !schedule.protected {
		return nil
	}
	names := s.Awaited(queue)
	for _, topic := range topics {
		if t := s.Topics.At(topic); t != nil && t.Restore.Phase != RestoreLoading {
			names = append(names, t.Name)
		}
	}
	for _, topic := range names {
		readers := s.queuesByName(topic)
		// A queue that adds a topic which it awaits has not met the others there.
		joins := s.Topic(topic) != nil && slices.Contains(topics, s.Topic(topic).ID) && s.QueueID(queue, s.Topic(topic).ID) == 0
		if slices.ContainsFunc(readers, func(q string) bool { return s.isScheduled(q) && !(joins && q == queue) }) {
			continue
		}
		for _, other := range readers {
			if other == queue || s.Queue(other).Internal() || s.GroupSettings.At(other)[QueueSchedule] != "" {
				continue
			}
			which := "another queue"
			if visible(other) {
				which = fmt.Sprintf("queue %q", other)
			}
			return fmt.Errorf("%s reads topic %q too, and would deliver its records before they are due; delete that queue, "+
				"schedule it too, or set %s=none on it to accept that: %w", which, topic, QueueSchedule, ErrInvalidSetting)
		}
	}
	return nil
}

// queuesByName returns the queues that read a topic of some name, or would if one were created or undeleted.
func (s *State) queuesByName(topic id.Topic) []string {
	all := s.awaiting(topic)
	if t := s.Topic(topic); t != nil {
		all = append(all, s.QueuesOf(t.ID)...)
	}
	for q := range s.queueIndex.suspended.Values() {
		if s.Deleted.At(q.topic).Topic.Name == topic {
			all = append(all, q.name)
		}
	}
	return all
}
