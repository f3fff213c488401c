package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/sorted"
)

// Limits of queues in a cluster. In addition, a topic has at most queues.MaxPerTopic.
const (
	// MaxQueues bounds the queues.
	MaxQueues = 10_000
	// MaxQueueTopics bounds the pairs of a queue and a topic.
	MaxQueueTopics = 50_000
	// MaxQueueNameBytes bounds a queue's name. A group with a longer name cannot have settings.
	MaxQueueNameBytes = maxScopedBytes
)

// Queue is a queue, which Kafka calls a share group. Its settings are those of the group with its
// name. It exists until it is deleted, even if it reads no topic.
type Queue struct {
	Name string
	// Topics has the ID under which the partitions of each topic keep the queue's state.
	Topics sorted.Map[id.TopicID, queues.ID]
}

// RedrivePrefix begins the names of the brokers' own queues, which hold the position of a queue's
// redrive in its dead-letter topic. The prefix does not count towards MaxQueueNameBytes.
const RedrivePrefix = "__redrive."

// Internal reports whether the queue is one of the brokers' own, which lists leave out.
func (q *Queue) Internal() bool { return strings.HasPrefix(q.Name, RedrivePrefix) }

// queueIndex has an entry in opened and configs for each ID in State.Queues. A snapshot holds only
// opened, suspended and awaited; the rest is derived.
type queueIndex struct {
	opened  sorted.Map[queues.ID, opening]
	configs sorted.Map[queues.ID, *queues.Config]
	readers sorted.Map[id.TopicID, []string] // names of queues, ascending and never empty

	suspended sorted.Map[queues.ID, suspendedQueue] // not in State.Queues
	awaited   []awaitedTopic                        // oldest first; distinct
}

// opening is what QueueOpened and QueueDefaultStart return.
type opening struct {
	at         id.Timestamp
	partitions int32
	earliest   bool
}

// Queue returns the queue with the given name, or nil.
func (s *State) Queue(name string) *Queue { return s.Queues.At(name) }

// QueueID returns the ID of a queue in a topic, or 0 if the queue does not read the topic.
func (s *State) QueueID(name string, topic id.TopicID) queues.ID {
	if q := s.Queue(name); q != nil {
		return q.Topics.At(topic)
	}
	return 0
}

// QueueOpened returns OpenQueue.Time of the command that added a topic to a queue, and the topic's
// partition count at that moment. Both are 0 if the queue does not read the topic.
func (s *State) QueueOpened(name string, topic id.TopicID) (at id.Timestamp, partitions int32) {
	o := s.queueIndex.opened.At(s.QueueID(name, topic))
	return o.at, o.partitions
}

// QueueDefaultStart returns the start policy of a queue in a topic if share.auto.offset.reset is not
// set. The client that added the topic has decided it for all partitions, unless the queue is scheduled:
// it would then skip the records that were scheduled before its first worker came.
func (s *State) QueueDefaultStart(name string, topic id.TopicID) queues.StartPolicy {
	if s.queueIndex.opened.At(s.QueueID(name, topic)).earliest || Scheduled(s.GroupSettings.At(name)) {
		return queues.StartEarliest
	}
	return queues.StartLatest
}

// QueuesOf returns the names of the queues that read a topic, in order. Do not modify them.
func (s *State) QueuesOf(topic id.TopicID) []string { return s.queueIndex.readers.At(topic) }

// QueueConfig is a queues.Lookup. It does not allocate, and later states return the same pointer
// until the queue's group settings or their defaults are altered.
func (s *State) QueueConfig(q queues.ID) (config *queues.Config, deleted bool) {
	config = s.queueIndex.configs.At(q)
	return config, config == nil && q != 0 && q <= s.LastQueue && s.queueIndex.suspended.At(q).topic == 0
}

// QueueCommand is OpenQueue, DeleteQueue or AwaitTopics.
type QueueCommand interface {
	Command
	fmt.Stringer
	// Check returns the error with which a state would reject the command, or nil. It is ErrLevel,
	// partitions.ErrUnknownTopic, ErrInvalidSetting, or ErrInvalid, ErrLimit or ErrUnknown of package queues.
	Check(s *State) error
}

// OpenQueue is a command that creates a queue, and gives it an ID for each of the topics. It changes
// nothing that exists already. The catalog does not know consumer groups, so the proposer must
// check that none has the name.
type OpenQueue struct {
	Name   string
	Topics []id.TopicID // in any order
	// Time is the proposer's clock. A partition that starts the queue later uses it to decide which
	// records are new.
	Time id.Timestamp
	// Earliest makes the default start policy for these topics earliest instead of latest.
	Earliest bool
	// ReadCommitted sets share.isolation.level to read_committed, if the command creates the queue and
	// the setting has no value. It needs feature level QueueKeys.
	ReadCommitted bool
	// Mirrors allows topics that are not cut over, so that a standby can hold the queue's position.
	// Workers still get no records from them. It needs feature level Interoperability.
	Mirrors bool
	// Retries sets a back-off and a delivery limit that outlast an outage, if the command creates the queue
	// and these settings have no value. It needs feature level SafeDefaults.
	Retries bool
}

// DeleteQueue is a command that removes a queue's IDs for some topics, or without Topics the whole
// queue. Partition leaders then drop the state of these IDs.
type DeleteQueue struct {
	Name   string
	Topics []id.TopicID // in any order; those that the queue does not read are ignored
	// DropSettings removes the group's settings with the whole queue. Kafka keeps the settings of a
	// deleted group, so the Kafka port sets it only if State.HasOnlyCreationSettings.
	DropSettings bool
}

// String describes the command for the audit log.
func (c OpenQueue) String() string {
	return fmt.Sprintf("queue %q opened for topics %v", c.Name, c.Topics)
}

// String describes the command for the audit log.
func (c DeleteQueue) String() string {
	if len(c.Topics) == 0 {
		return fmt.Sprintf("queue %q deleted", c.Name)
	}
	return fmt.Sprintf("queue %q deleted from topics %v", c.Name, c.Topics)
}

// Missing returns the topics for which the queue has no ID yet, in order and without duplicates.
func (c OpenQueue) Missing(s *State) []id.TopicID {
	return slices.DeleteFunc(sortedTopics(c.Topics), func(t id.TopicID) bool { return s.QueueID(c.Name, t) != 0 })
}

func sortedTopics(topics []id.TopicID) []id.TopicID {
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// Check implements QueueCommand.
func (c OpenQueue) Check(s *State) error {
	if err := s.requireLevel(Queues, "a queue"); err != nil {
		return err
	}
	missing := c.Missing(s)
	switch {
	case c.Name == "" || len(strings.TrimPrefix(c.Name, RedrivePrefix)) > MaxQueueNameBytes:
		return fmt.Errorf("the queue name has %d bytes: must be 1 to %d: %w",
			len(c.Name), MaxQueueNameBytes, queues.ErrInvalid)
	case s.Queue(c.Name) == nil && s.Queues.Len() >= MaxQueues:
		return fmt.Errorf("the cluster has reached its limit of %d queues; delete some queues: %w",
			MaxQueues, queues.ErrLimit)
	case s.queueIndex.configs.Len()+len(missing) > MaxQueueTopics:
		return fmt.Errorf("the cluster has reached its limit of %d queue-topic pairs; "+
			"delete some queues: %w", MaxQueueTopics, queues.ErrLimit)
	case len(c.creationSettings(s)) > 0 && s.GroupSettings.At(c.Name) == nil && s.GroupSettings.Len() >= MaxConfigured:
		return fmt.Errorf("the cluster has reached its limit of %d queues and groups with individual settings; "+
			"delete some queues, or remove the settings of some groups: %w", MaxConfigured, queues.ErrLimit)
	}
	for _, topic := range missing {
		switch t := s.Topics.At(topic); {
		case t == nil:
			return fmt.Errorf("topic %v: %w", topic, partitions.ErrUnknownTopic)
		case t.ID < FirstUserTopic:
			return fmt.Errorf("queue %q cannot read the internal topic %q: %w", c.Name, t.Name, queues.ErrInvalid)
		case t.Restore.Mirroring() && !c.Mirrors:
			return fmt.Errorf("queue %q cannot read the mirrored topic %q before its cut-over: %w", c.Name, t.Name,
				queues.ErrInvalid)
		case string(t.Name) == s.GroupSettings.At(c.Name)[QueueDeadLetterTopic]:
			return fmt.Errorf("queue %q cannot read its own dead-letter topic %q: %w", c.Name, t.Name, queues.ErrInvalid)
		case len(s.QueuesOf(topic)) >= queues.MaxPerTopic:
			return fmt.Errorf("topic %q has reached its limit of %d queues; delete some queues: %w",
				t.Name, queues.MaxPerTopic, queues.ErrLimit)
		}
		if err := checkScheduledTopic(s.GroupSettings.At(c.Name), s.Topics.At(topic)); err != nil {
			return err
		}
	}
	// The queue has had the topics that it awaits, and their ACLs go by name.
	others := slices.DeleteFunc(slices.Clone(missing), func(t id.TopicID) bool {
		return slices.Contains(s.queueIndex.awaited, awaitedTopic{c.Name, s.Topics.At(t).Name})
	})
	return cmp.Or(s.checkJoiningTopics(c.Name, missing), s.checkLetterReaders(s.GroupSettings.At(c.Name), others, ErrInvalidSetting))
}

// Check implements QueueCommand.
func (c DeleteQueue) Check(s *State) error {
	if err := s.requireLevel(Queues, "a queue"); err != nil {
		return err
	}
	// A queue that was configured but never read has only settings.
	onlySettings := c.dropsSettings() && s.GroupSettings.At(c.Name) != nil
	if s.Queue(c.Name) == nil && !onlySettings {
		return fmt.Errorf("queue %q: %w", c.Name, queues.ErrUnknown)
	}
	return nil
}

func (c DeleteQueue) dropsSettings() bool { return c.DropSettings && len(c.Topics) == 0 }

func (c OpenQueue) apply(next *State) (Result, error) {
	if err := c.Check(next); err != nil {
		return Result{}, err
	}
	if settings := c.creationSettings(next); len(settings) > 0 {
		maps.Copy(settings, next.GroupSettings.At(c.Name))
		next.GroupSettings = next.GroupSettings.With(c.Name, settings)
	}
	if next.Queue(c.Name) == nil {
		next.Queues = next.Queues.With(c.Name, &Queue{Name: c.Name})
	}
	config := next.QueueSettings(c.Name)
	for _, topic := range c.Missing(next) {
		next.LastQueue++
		t := next.Topics.At(topic)
		o := opening{c.Time, int32(len(t.Partitions)), c.Earliest}
		if slices.Contains(next.queueIndex.awaited, awaitedTopic{c.Name, t.Name}) {
			o = opening{at: c.Time, earliest: true} // it has held all records since the topic came back
		}
		next.addQueueTopic(config, topic, next.LastQueue, o)
	}
	return Result{}, nil
}

func (c DeleteQueue) apply(next *State) (Result, error) {
	if err := c.Check(next); err != nil {
		return Result{}, err
	}
	for _, topic := range c.Topics {
		next.removeQueueTopic(c.Name, topic)
	}
	if q := next.Queue(c.Name); q != nil && len(c.Topics) == 0 {
		for topic := range q.Topics.Keys() {
			next.removeQueueTopic(c.Name, topic)
		}
		next.Queues = next.Queues.Without(c.Name)
		next.dropSuspended(func(q suspendedQueue) bool { return q.name == c.Name })
		next.dropAwaited(func(a awaitedTopic) bool { return a.queue == c.Name })
	}
	if c.dropsSettings() {
		next.GroupSettings = next.GroupSettings.Without(c.Name)
		next.DeadLetterUsers = next.DeadLetterUsers.Without(c.Name)
	}
	return Result{}, nil
}

// addQueueTopic gives the existing queue config.Name an ID for a topic that it does not read yet.
func (s *State) addQueueTopic(config queues.Config, topic id.TopicID, q queues.ID, o opening) {
	name, index := config.Name, &s.queueIndex
	config.Topic = topic
	s.dropAwaited(func(a awaitedTopic) bool { return a.queue == name && a.topic == s.Topics.At(topic).Name })
	s.Queues = s.Queues.With(name, &Queue{Name: name, Topics: s.Queue(name).Topics.With(topic, q)})
	readers := slices.Clone(s.QueuesOf(topic))
	at, _ := slices.BinarySearch(readers, name)
	index.readers = index.readers.With(topic, slices.Insert(readers, at, name))
	index.configs, index.opened = index.configs.With(q, &config), index.opened.With(q, o)
}

// removeQueueTopic removes a queue's ID for a topic, if there is one.
func (s *State) removeQueueTopic(name string, topic id.TopicID) {
	q, index := s.QueueID(name, topic), &s.queueIndex
	if q == 0 {
		return
	}
	s.Queues = s.Queues.With(name, &Queue{Name: name, Topics: s.Queue(name).Topics.Without(topic)})
	index.configs, index.opened = index.configs.Without(q), index.opened.Without(q)
	readers := slices.DeleteFunc(slices.Clone(s.QueuesOf(topic)), func(other string) bool { return other == name })
	if len(readers) == 0 {
		index.readers = index.readers.Without(topic)
	} else {
		index.readers = index.readers.With(topic, readers)
	}
}

// reconfigureQueue derives a queue's configs from its group settings again.
func (s *State) reconfigureQueue(name string) {
	q := s.Queue(name)
	if q == nil {
		return
	}
	settings := s.QueueSettings(name)
	for topic, queue := range q.Topics.All() {
		config := settings
		config.Topic = topic
		s.queueIndex.configs = s.queueIndex.configs.With(queue, &config)
	}
}
