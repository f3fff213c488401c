package catalog

import "fmt"

// checkLettersCompacted rejects turning on compaction for a queue's dead-letter topic. A copy follows its source.
func (s *State) checkLettersCompacted(t, after *Topic) error {
	if s.Level < SafeDefaults || t.Compacted() || !after.Compacted() || !after.AcceptsDeadLetters() || t.Restore.Phase == RestoreLoading {
		return nil
	}
	for name := range s.Queues.Keys() {
		if s.GroupSettings.At(name)[QueueDeadLetterTopic] == string(t.Name) {
			return fmt.Errorf("topic %q has the dead letters of a queue, and compaction would delete them; give that queue "+
				"another dead-letter topic, or set %s=false too: %w", t.Name, DeadLettersEnable, ErrInvalidSetting)
		}
	}
	return nil
}
