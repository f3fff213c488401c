package catalog

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Dead letters are copies by default, so they would show a topic's records to all readers of the dead-letter topic.
// The catalog refuses a change of a queue that would add readers so, and a broker checks again before it writes.

// QueueSharedTopics is the group setting that lists the gains of readers that are accepted. An item is * for all, a
// topic for all of that topic, or TOPIC@ID for one principal. The ID is a hash, because workers can see the setting.
const QueueSharedTopics = "errors.deadletterqueue.copy.shared.topics"

var sharedTopicsSetting = Setting{
	Name: QueueSharedTopics, Type: TypeList, Unit: "list", Range: "topic names, or *", since: SafeDefaults,
	Description: "topics whose dead letters may have readers that the originals do not; a change of the dead-letter topic resets it",
}

// maxSharedTopicsBytes bounds the value of QueueSharedTopics.
const maxSharedTopicsBytes = 8 << 10

func sharedWith(topic id.Topic, principal string) string {
	sum := sha256.Sum256([]byte(principal))
	return fmt.Sprintf("%s@%x", topic, sum[:6])
}

// Unaccepted returns those of a topic's new readers that would get copies from a queue with the given settings, and
// that are not accepted. It modifies readers.
func Unaccepted(settings map[string]string, topic id.Topic, readers []string) []string {
	shared := SplitList(settings[QueueSharedTopics])
	if settings[QueueDeadLetterTopic] == "" || settings[QueueCopyRecords] != "true" ||
		slices.Contains(shared, "*") || slices.Contains(shared, string(topic)) {
		return nil
	}
	return slices.DeleteFunc(readers, func(principal string) bool { return slices.Contains(shared, sharedWith(topic, principal)) })
}

// UnacceptedReaders is Unaccepted for the readers that a topic's records gain in the queue's dead-letter topic.
func UnacceptedReaders(settings map[string]string, rules []Rule, topic id.Topic) []string {
	return Unaccepted(settings, topic, GainedReaders(rules, topic, rules, id.Topic(settings[QueueDeadLetterTopic])))
}

// AcceptingReaders returns the value of QueueSharedTopics with the result of UnacceptedReaders, as far as it fits.
func AcceptingReaders(settings map[string]string, rules []Rule, topic id.Topic) string {
	list := settings[QueueSharedTopics]
	for _, principal := range UnacceptedReaders(settings, rules, topic) {
		if item := "," + sharedWith(topic, principal); len(list)+len(item) <= maxSharedTopicsBytes {
			list += item
		}
	}
	return strings.TrimPrefix(list, ",")
}

// unset returns the names that the command resets, given the stored settings. Readers that were accepted for one
// dead-letter topic are not accepted for the next.
func (c AlterSettings) unset(stored map[string]string) []string {
	next, named := c.Set[QueueDeadLetterTopic]
	was := stored[QueueDeadLetterTopic]
	leaves := was != "" && (named && strings.TrimSpace(next) != was || slices.Contains(c.Unset, QueueDeadLetterTopic))
	if _, set := c.Set[QueueSharedTopics]; !leaves || set || stored[QueueSharedTopics] == "" || slices.Contains(c.Unset, QueueSharedTopics) {
		return c.Unset
	}
	return append(slices.Clip(c.Unset), QueueSharedTopics)
}

// UnchosenReaders is GainedReaders for a topic's dead letters, without those whose ACL names the dead-letter topic exactly,
// unless another denies them the topic.
func UnchosenReaders(rules []Rule, topic, letters id.Topic) []string {
	return slices.DeleteFunc(GainedReaders(rules, topic, rules, letters), func(principal string) bool {
		named, denied := false, false
		for i := range rules {
			if r := &rules[i]; r.Principal == principal && r.governsReads() {
				named = named || r.Permission == PermissionAllow && r.Pattern == PatternLiteral && r.Name == string(letters)
				denied = denied || r.Permission == PermissionDeny && r.matches(string(topic))
			}
		}
		return named && !denied
	})
}

// errLetterReaders names no user, because any worker can get it.
func errLetterReaders(from, to id.Topic) error {
	return fmt.Errorf("the ACLs may let other users read dead-letter topic %q, which would get copies of the records of topic %q, "+
		"but not that topic; change the ACLs, or to accept that, also set the queue's %s to a list with that topic",
		to, from, QueueSharedTopics)
}

// checkLetterReaders rejects topics whose records would gain readers as dead letters of a queue with the given settings.
// A restore checks the topics that it is loading itself.
func (s *State) checkLetterReaders(settings groupValues, topics []id.TopicID, kind error) error {
	if s.Level < SafeDefaults || settings[QueueDeadLetterTopic] == "" {
		return nil
	}
	letters, rules := id.Topic(settings[QueueDeadLetterTopic]), s.Security.Rules
	for _, topic := range topics {
		t := s.Topics.At(topic)
		if len(UnacceptedReaders(settings, rules, t.Name)) > 0 && t.Restore.Phase != RestoreLoading {
			return fmt.Errorf("%w: %w", errLetterReaders(t.Name, letters), kind)
		}
	}
	return nil
}

// checkNewLetterReaders is checkLetterReaders for the topics that a queue reads or awaits, if its new settings change where
// their copies go.
func (s *State) checkNewLetterReaders(queue string, settings groupValues) error {
	q, before := s.Queue(queue), s.GroupSettings.At(queue)
	if q == nil || settings[QueueDeadLetterTopic] == before[QueueDeadLetterTopic] && settings[QueueCopyRecords] == before[QueueCopyRecords] {
		return nil
	}
	letters, rules := id.Topic(settings[QueueDeadLetterTopic]), s.Security.Rules
	for _, topic := range s.Awaited(queue) {
		if len(UnacceptedReaders(settings, rules, topic)) > 0 {
			return fmt.Errorf("%w: %w", errLetterReaders(topic, letters), ErrInvalidSetting)
		}
	}
	return s.checkLetterReaders(settings, slices.Collect(q.Topics.Keys()), ErrInvalidSetting)
}

// CopiesLetters reports whether a queue's dead letters of a topic include their records, or why it must not write any now.
// That covers ACLs from after the queue's last change. Without QueueCopyRecords, it copies the records that would
// otherwise be lost to inherited retention, unless they would gain readers.
func (s *State) CopiesLetters(queue string, t *Topic) (bool, error) {
	settings, rules := s.GroupSettings.At(queue), s.Security.Rules
	letters := id.Topic(settings[QueueDeadLetterTopic])
	switch {
	case s.Level < SafeDefaults:
	case settings[QueueCopyRecords] == "":
		return t.InheritsExpiry() && len(GainedReaders(rules, t.Name, rules, letters)) == 0, nil
	case len(Unaccepted(settings, t.Name, UnchosenReaders(rules, t.Name, letters))) > 0:
		return false, errLetterReaders(t.Name, letters)
	}
	return settings[QueueCopyRecords] == "true", nil
}

// acceptLetterReaders adds a topic's present readers to a queue's QueueSharedTopics if its dead letters would otherwise wait.
func (s *State) acceptLetterReaders(queue string, t *Topic) {
	if _, err := s.CopiesLetters(queue, t); err != nil {
		settings := maps.Clone(s.GroupSettings.At(queue))
		settings[QueueSharedTopics] = AcceptingReaders(settings, s.Security.Rules, t.Name)
		s.GroupSettings = s.GroupSettings.With(queue, settings)
	}
}

// keepLetterReaders lets the queues from before SafeDefaults go on writing dead letters for the readers that they have.
func (s *State) keepLetterReaders() {
	for name, q := range s.Queues.All() {
		for topic := range q.Topics.Keys() {
			s.acceptLetterReaders(name, s.Topics.At(topic))
		}
	}
}
