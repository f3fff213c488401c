package catalog

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions/id"
)

// Dead letters are copies by default, so they would show a topic's records to all readers of the dead-letter topic.
// The catalog refuses a change of a queue that would add readers so, and a broker checks again before it writes.

// QueueCopyProtection is the group setting that refuses such a gain of readers.
const QueueCopyProtection = "errors.deadletterqueue.copy.protection"

var copyProtectionSetting = boolean(QueueCopyProtection, true, "whether to reject a topic or a dead-letter topic if the "+
	"copies would have readers that the originals do not").addedAt(SafeDefaults)

// ProtectsCopies reports whether a queue with the given settings writes copies, and must not give them new readers.
func ProtectsCopies(settings map[string]string) bool {
	return settings[QueueDeadLetterTopic] != "" && settings[QueueCopyRecords] == "true" && settings[QueueCopyProtection] != "false"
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
		"but not that topic; change the ACLs, or to accept that, set %s=false on the queue",
		to, from, QueueCopyProtection)
}

// checkLetterReaders rejects topics whose records would gain readers as dead letters of a queue with the given settings.
// A restore checks the topics that it is loading itself.
func (s *State) checkLetterReaders(settings groupValues, topics []id.TopicID, kind error) error {
	if s.Level < SafeDefaults || !ProtectsCopies(settings) {
		return nil
	}
	letters, rules := id.Topic(settings[QueueDeadLetterTopic]), s.Security.Rules
	for _, topic := range topics {
		t := s.Topics.At(topic)
		if len(GainedReaders(rules, t.Name, rules, letters)) > 0 && t.Restore.Phase != RestoreLoading {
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
		if ProtectsCopies(settings) && len(GainedReaders(rules, topic, rules, letters)) > 0 {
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
	case ProtectsCopies(settings):
		if len(UnchosenReaders(rules, t.Name, letters)) > 0 {
			return false, errLetterReaders(t.Name, letters)
		}
	}
	return settings[QueueCopyRecords] == "true", nil
}

// acceptLetterReaders turns a queue's QueueCopyProtection off if it would hold back the dead letters of a topic.
func (s *State) acceptLetterReaders(queue string, t *Topic) {
	if _, err := s.CopiesLetters(queue, t); err != nil {
		settings := maps.Clone(s.GroupSettings.At(queue))
		settings[QueueCopyProtection] = "false"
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
