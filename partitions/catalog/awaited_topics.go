package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Producers go by name, so a queue does too: if its topic is deleted and created again, it reads the new one from its
// first record. Otherwise the new topic's jobs could expire, or be taken before they are due, until a worker names it.

// maxAwaited bounds queueIndex.awaited. Beyond it, the oldest entries are dropped.
const maxAwaited = 1000

// awaitedTopic is the name of a deleted topic, and a queue that read it. The queue exists.
type awaitedTopic struct {
	queue string
	topic id.Topic
}

// awaitTopic records the queues of a topic that is about to be removed.
func (s *State) awaitTopic(t *Topic) {
	if t.Renamed != 0 && strings.HasSuffix(string(t.Name), ReplacedName("", t.ID.String())) { // no producer uses that name
		return
	}
	for _, name := range s.QueuesOf(t.ID) {
		if s.Level >= SafeDefaults && !s.Queue(name).Internal() {
			s.await(awaitedTopic{name, t.Name})
		}
	}
}

func (s *State) await(a awaitedTopic) {
	if all := s.queueIndex.awaited; !slices.Contains(all, a) {
		s.queueIndex.awaited = append(slices.Clip(all[max(0, len(all)+1-maxAwaited):]), a)
	}
}

// dropAwaited removes the entries that match.
func (s *State) dropAwaited(match func(awaitedTopic) bool) {
	if all := s.queueIndex.awaited; slices.ContainsFunc(all, match) {
		s.queueIndex.awaited = append([]awaitedTopic(nil), slices.DeleteFunc(slices.Clone(all), match)...)
	}
}

// rejoinQueues adds a new topic to the queues that await its name, as far as OpenQueue allows. A restored topic is left
// out, because its backup has its queues and their positions. The other queues go on waiting.
func (s *State) rejoinQueues(t *Topic) {
	for _, a := range s.queueIndex.awaited {
		if a.topic == t.Name && t.Restore.Phase == NotRestored {
			open := OpenQueue{Name: a.queue, Topics: []id.TopicID{t.ID}, Time: t.Created}
			_, _ = open.apply(s) // a refusal changes nothing
		}
	}
}

// Awaited returns the names of the topics that a queue has lost to a deletion, and has not read since.
func (s *State) Awaited(queue string) (topics []id.Topic) {
	for _, a := range s.queueIndex.awaited {
		if a.queue == queue {
			topics = append(topics, a.topic)
		}
	}
	return topics
}

// QueueTopicNames returns the names of the topics that a queue reads, or would if they were created or undeleted.
func (s *State) QueueTopicNames(queue string) []id.Topic {
	names := s.Awaited(queue)
	if q := s.Queue(queue); q != nil {
		for topic := range q.Topics.Keys() {
			names = append(names, s.Topics.At(topic).Name)
		}
	}
	for q := range s.queueIndex.suspended.Values() {
		if q.name == queue {
			names = append(names, s.Deleted.At(q.topic).Topic.Name)
		}
	}
	return names
}

// AwaitTopics is a command that changes State.Awaited. It needs feature level SafeDefaults.
type AwaitTopics struct {
	Name   string
	Topics []id.Topic
	// Stop removes the names, and the queue's positions in deleted topics that had them. Otherwise they are added, for a
	// restore or a standby, unless the queue reads such a topic.
	Stop bool
}

// String describes the command for the audit log.
func (c AwaitTopics) String() string {
	if c.Stop {
		return fmt.Sprintf("queue %q no longer awaits topics %q", c.Name, c.Topics)
	}
	return fmt.Sprintf("queue %q awaits topics %q", c.Name, c.Topics)
}

// Check implements QueueCommand.
func (c AwaitTopics) Check(s *State) error {
	if err := s.requireLevel(SafeDefaults, "an awaited topic"); err != nil {
		return err
	} else if s.Queue(c.Name) == nil {
		return fmt.Errorf("queue %q: %w", c.Name, queues.ErrUnknown)
	}
	for _, topic := range c.Topics {
		if err := validName(topic, s.Level); err != nil {
			return err
		}
	}
	return nil
}

func (c AwaitTopics) apply(next *State) (Result, error) {
	if err := c.Check(next); err != nil {
		return Result{}, err
	}
	for _, topic := range c.Topics {
		if c.Stop {
			next.dropAwaited(func(a awaitedTopic) bool { return a == awaitedTopic{c.Name, topic} })
			next.dropSuspended(func(q suspendedQueue) bool { return q.name == c.Name && next.Deleted.At(q.topic).Topic.Name == topic })
		} else if t := next.Topic(topic); t == nil || next.QueueID(c.Name, t.ID) == 0 {
			next.await(awaitedTopic{c.Name, topic})
		}
	}
	return Result{}, nil
}

func (AwaitTopics) kind() commandKind { return kindAwaitTopics }

func (c AwaitTopics) encode(b []byte) []byte {
	b = binary.AppendUvarint(appendString(b, c.Name), uint64(len(c.Topics)))
	for _, topic := range c.Topics {
		b = appendString(b, string(topic))
	}
	return appendBool(b, c.Stop)
}

func decodeAwaitTopics(r *reader) Command {
	return AwaitTopics{r.string(), list(r, 1, func() id.Topic { return id.Topic(r.string()) }), r.bool()}
}

// awaiting returns the queues that await a name.
func (s *State) awaiting(topic id.Topic) (names []string) {
	for _, a := range s.queueIndex.awaited {
		if a.topic == topic {
			names = append(names, a.queue)
		}
	}
	return names
}

// awaitsScheduled reports whether a scheduled queue has read an earlier topic of the same name, and could not rejoin.
func (s *State) awaitsScheduled(topic id.TopicID) bool {
	t := s.Topics.At(topic)
	return t != nil && slices.ContainsFunc(s.awaiting(t.Name), s.isScheduled)
}

func (s *State) encodeAwaited(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.queueIndex.awaited)))
	for _, a := range s.queueIndex.awaited {
		b = appendString(appendString(b, a.queue), string(a.topic))
	}
	return b
}

// decodeAwaited reads what encodeAwaited wrote. The state must have its queues already.
func (s *State) decodeAwaited(r *reader) {
	s.queueIndex.awaited = list(r, 4, func() awaitedTopic {
		a := awaitedTopic{r.string(), id.Topic(r.string())}
		if s.Queue(a.queue) == nil {
			r.fail()
		}
		return a
	})
}
