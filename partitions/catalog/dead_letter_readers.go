package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Dead letters are copies by default, so they would show a topic's records to all readers of the dead-letter topic.

// QueueCopyProtection is the group setting that refuses such a gain of readers.
const QueueCopyProtection = "errors.deadletterqueue.copy.protection"

var copyProtectionSetting = boolean(QueueCopyProtection, true, "whether to reject a topic or a dead-letter topic if the "+
	"copies would have readers that the originals do not; in a cluster with ACLs, setting "+QueueCopyRecords+
	"=true turns this off").addedAt(SafeDefaults)

// withChosenCopies returns the command with QueueCopyProtection turned off, if its client has turned copies on.
func (c AlterSettings) withChosenCopies(s *State) AlterSettings {
	_, set := c.Set[QueueCopyProtection]
	turnsOn := strings.EqualFold(strings.TrimSpace(c.Set[QueueCopyRecords]), "true") &&
		s.Stored(c.Scope, c.Name)[QueueCopyRecords] != "true"
	if turnsOn && !set && !slices.Contains(c.Unset, QueueCopyProtection) && s.Level >= SafeDefaults && len(s.Security.Rules) > 0 {
		c.Set = maps.Clone(c.Set)
		c.Set[QueueCopyProtection] = "false"
	}
	return c
}

// checkLetterReaders rejects topics whose records would gain readers as dead letters of a queue with the given settings.
// A copy that is still loading follows its source.
func (s *State) checkLetterReaders(settings groupValues, topics []id.TopicID) error {
	letters, rules := id.Topic(settings[QueueDeadLetterTopic]), s.Security.Rules
	if s.Level < SafeDefaults || letters == "" || settings[QueueCopyRecords] != "true" || settings[QueueCopyProtection] == "false" {
		return nil
	}
	for _, topic := range topics {
		t := s.Topics.At(topic)
		if gained := GainedReaders(rules, t.Name, rules, letters); len(gained) > 0 && t.Restore.Phase != RestoreLoading {
			return fmt.Errorf("the ACLs may let %s read dead-letter topic %q, which would get copies of the records of topic %q, "+
				"but not that topic; change the ACLs, or to accept that, set %s=false on the queue: %w",
				sample(gained), letters, t.Name, QueueCopyProtection, ErrInvalidSetting)
		}
	}
	return nil
}

// checkNewLetterReaders is checkLetterReaders for a queue's topics, if its new settings change where their copies go.
func (s *State) checkNewLetterReaders(queue string, settings groupValues) error {
	q, before := s.Queue(queue), s.GroupSettings.At(queue)
	if q == nil || settings[QueueDeadLetterTopic] == before[QueueDeadLetterTopic] && settings[QueueCopyRecords] == before[QueueCopyRecords] {
		return nil
	}
	return s.checkLetterReaders(settings, slices.Collect(q.Topics.Keys()))
}

// copyExpiringJobs turns copies on in the queues that have a dead-letter topic from before SafeDefaults, and whose failed
// jobs would otherwise be lost to inherited retention. It leaves a queue alone if the copies would gain readers.
func (s *State) copyExpiringJobs() {
	for name, q := range s.Queues.All() {
		settings, topics := maps.Clone(s.GroupSettings.At(name)), slices.Collect(q.Topics.Keys())
		expires := slices.ContainsFunc(topics, func(t id.TopicID) bool { return s.Topics.At(t).InheritsExpiry() })
		if settings[QueueDeadLetterTopic] == "" || settings[QueueCopyRecords] != "" || !expires {
			continue
		}
		if settings[QueueCopyRecords] = "true"; s.checkLetterReaders(settings, topics) == nil {
			s.GroupSettings = s.GroupSettings.With(name, settings)
			s.reconfigureQueue(name)
		}
	}
}
