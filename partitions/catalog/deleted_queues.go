package catalog

import (
	"fmt"
	"maps"

	"troupe/partitions/id"
)

// suspendedQueue is a queue's ID for a deleted topic. QueueConfig reports it as neither configured nor
// deleted, so the partitions keep its state and leave it alone. The queue exists.
type suspendedQueue struct {
	name   string
	topic  id.TopicID
	opened opening
}

// suspendQueues saves the queue IDs of a topic that is about to be removed.
func (s *State) suspendQueues(topic id.TopicID) {
	index := &s.queueIndex
	for _, name := range s.QueuesOf(topic) {
		q := s.QueueID(name, topic)
		index.suspended = index.suspended.With(q, suspendedQueue{name, topic, index.opened.At(q)})
	}
}

// SuspendedQueues returns the queues that have a position in a deleted topic.
func (s *State) SuspendedQueues(topic id.TopicID) (names []string) {
	for q := range s.queueIndex.suspended.Values() {
		if q.topic == topic {
			names = append(names, q.name)
		}
	}
	return names
}

func (s *State) dropSuspended(drop func(suspendedQueue) bool) {
	for queue, q := range s.queueIndex.suspended.All() {
		if drop(q) {
			s.queueIndex.suspended = s.queueIndex.suspended.Without(queue)
		}
	}
}

// resumeQueues returns an undeleted topic to its queues, under the rules of OpenQueue.
func (s *State) resumeQueues(t *Topic, allowNewReaders bool) error {
	for queue, q := range s.queueIndex.suspended.All() {
		if q.topic != t.ID {
			continue
		}
		config, chooser := s.QueueSettings(q.name), s.DeadLetterUsers.At(q.name)
		switch {
		case config.DeadLetterTopic == t.Name:
			return errReadsDeadLetters(q.name, t.Name)
		case s.queueIndex.configs.Len() >= MaxQueueTopics:
			return fmt.Errorf("the cluster has reached its limit of %d queue-topic pairs; delete some queues: %w",
				MaxQueueTopics, ErrTooMany)
		case chooser != nil && !allowNewReaders && !s.Security.topicReader(*chooser)(string(t.Name)):
			return fmt.Errorf("queue %q would copy records to a dead-letter topic that was chosen by %v, which has "+
				"no read permission on %q: %w", q.name, *chooser, t.Name, ErrNewReaders)
		}
		settings := s.GroupSettings.At(q.name)
		if err := checkScheduledTopic(settings, t); err != nil {
			return err
		}
		if err := s.checkLetterReaders(settings, []id.TopicID{t.ID}, ErrNewReaders); err != nil && !allowNewReaders {
			return err
		}
		s.acceptLetterReaders(q.name, t)
		s.queueIndex.suspended = s.queueIndex.suspended.Without(queue)
		s.addQueueTopic(config, t.ID, queue, q.opened)
	}
	return nil
}

func errReadsDeadLetters(queue string, topic id.Topic) error {
	return fmt.Errorf("queue %q would read its own dead-letter topic %q: %w", queue, topic, ErrInvalidName)
}

// redirectDeadLetters makes queues follow their dead-letter topic to its new name, unless another
// dead-letter topic has the former one.
func (s *State) redirectDeadLetters(former id.Topic, t *Topic) {
	successor := s.Topic(former)
	if s.Level < SafeDeletion || !t.AcceptsDeadLetters() || successor != nil && successor.AcceptsDeadLetters() {
		return
	}
	for queue, settings := range s.GroupSettings.All() {
		if settings[QueueDeadLetterTopic] == string(former) && s.QueueID(queue, t.ID) == 0 {
			settings = maps.Clone(settings)
			settings[QueueDeadLetterTopic] = string(t.Name)
			s.GroupSettings = s.GroupSettings.With(queue, settings)
			s.reconfigureQueue(queue)
		}
	}
}
