package catalog

import (
	"fmt"
	"strings"

	"troupe/partitions/id"
)

// checkLettersCompacted rejects a change after which a queue writes its dead letters to a compacted topic.
// A copy follows its source.
func (s *State) checkLettersCompacted(t, after *Topic) error {
	compactsLetters := func(t *Topic) bool { return t.Compacted() && t.AcceptsDeadLetters() }
	if s.Level < SafeDefaults || compactsLetters(t) || !compactsLetters(after) || t.Restore.Phase == RestoreLoading {
		return nil
	}
	for name := range s.Queues.Keys() {
		if s.GroupSettings.At(name)[QueueDeadLetterTopic] == string(t.Name) {
			return fmt.Errorf("topic %q has the dead letters of a queue, and compaction would delete them; give that queue "+
				"another dead-letter topic, or set %s=false: %w", t.Name, DeadLettersEnable, ErrInvalidSetting)
		}
	}
	return nil
}

// CheckLettersCompacted rejects a command that names a compacted dead-letter topic.
// Gateways call it, because a restore must accept such a queue of an earlier release.
func (c AlterSettings) CheckLettersCompacted(s *State) error {
	if t := s.Topic(id.Topic(strings.TrimSpace(c.Set[QueueDeadLetterTopic]))); c.Scope == ScopeGroup && t != nil && t.Compacted() {
		return fmt.Errorf("topic %q is compacted, and compaction would delete dead letters: %w", t.Name, ErrInvalidSetting)
	}
	return nil
}

// checkLettersInherit is checkLettersCompacted for new cluster settings.
func (s *State) checkLettersInherit(settings map[string]string) error {
	in := inheritedFrom(settings)
	for name := range s.Queues.Keys() {
		if t := s.Topic(id.Topic(s.GroupSettings.At(name)[QueueDeadLetterTopic])); t != nil {
			changed := *t
			changed.Inherited = in.of(t)
			if err := s.checkLettersCompacted(t, &changed); err != nil {
				return fmt.Errorf("a topic without a value of its own inherits this default: %w", err)
			}
		}
	}
	return nil
}
