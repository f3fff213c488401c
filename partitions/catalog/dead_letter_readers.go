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

// protectsCopies reports whether a queue with the given settings writes copies, and must not give them new readers.
func (s *State) protectsCopies(settings groupValues) bool {
	return s.Level >= SafeDefaults && settings[QueueDeadLetterTopic] != "" && settings[QueueCopyRecords] == "true" &&
		settings[QueueCopyProtection] != "false"
}

func errLetterReaders(gained []string, from, to id.Topic, kind error) error {
	return fmt.Errorf("the ACLs may let %s read dead-letter topic %q, which would get copies of the records of topic %q, "+
		"but not that topic; change the ACLs, or to accept that, set %s=false on the queue: %w",
		sample(gained), to, from, QueueCopyProtection, kind)
}

// checkLetterReaders rejects topics whose records would gain readers as dead letters of a queue with the given settings.
// A copy that is still loading is left to CheckDeadLetters.
func (s *State) checkLetterReaders(settings groupValues, topics []id.TopicID, kind error) error {
	if !s.protectsCopies(settings) {
		return nil
	}
	letters, rules := id.Topic(settings[QueueDeadLetterTopic]), s.Security.Rules
	for _, topic := range topics {
		t := s.Topics.At(topic)
		if gained := GainedReaders(rules, t.Name, rules, letters); len(gained) > 0 && t.Restore.Phase != RestoreLoading {
			return errLetterReaders(gained, t.Name, letters, kind)
		}
	}
	return nil
}

// CheckDeadLetters returns why a queue must not write the dead letters of a topic now, or nil. It covers what no
// command of the queue has seen, such as a restore or a later ACL. An ACL that names the dead-letter topic is a choice.
func (s *State) CheckDeadLetters(queue string, t *Topic) error {
	settings := s.GroupSettings.At(queue)
	if !s.protectsCopies(settings) {
		return nil
	}
	letters := id.Topic(settings[QueueDeadLetterTopic])
	gained := slices.DeleteFunc(GainedReaders(s.Security.Rules, t.Name, s.Security.Rules, letters), func(principal string) bool {
		return slices.ContainsFunc(s.Security.Rules, func(r Rule) bool {
			return r.Principal == principal && r.Permission == PermissionAllow && r.governsReads() &&
				r.Pattern == PatternLiteral && r.Name == string(letters)
		})
	})
	if len(gained) > 0 {
		return errLetterReaders(gained, t.Name, letters, ErrNewReaders)
	}
	return nil
}

// checkNewLetterReaders is checkLetterReaders for a queue's topics, if its new settings change where their copies go.
func (s *State) checkNewLetterReaders(queue string, settings groupValues) error {
	q, before := s.Queue(queue), s.GroupSettings.At(queue)
	if q == nil || settings[QueueDeadLetterTopic] == before[QueueDeadLetterTopic] && settings[QueueCopyRecords] == before[QueueCopyRecords] {
		return nil
	}
	return s.checkLetterReaders(settings, slices.Collect(q.Topics.Keys()), ErrInvalidSetting)
}

// raiseDeadLetters adapts the queues that have a dead-letter topic from before SafeDefaults. One whose copies have other
// readers already goes on writing them. One without copies gets them if its failed jobs would otherwise be lost to inherited
// retention, unless they would gain readers.
func (s *State) raiseDeadLetters() {
	for name, q := range s.Queues.All() {
		settings, topics := maps.Clone(s.GroupSettings.At(name)), slices.Collect(q.Topics.Keys())
		expires := slices.ContainsFunc(topics, func(t id.TopicID) bool { return s.Topics.At(t).InheritsExpiry() })
		switch {
		case s.checkLetterReaders(settings, topics, ErrNewReaders) != nil:
			settings[QueueCopyProtection] = "false"
		case settings[QueueDeadLetterTopic] == "" || settings[QueueCopyRecords] != "" || !expires:
			continue
		default:
			if settings[QueueCopyRecords] = "true"; s.checkLetterReaders(settings, topics, ErrNewReaders) != nil {
				continue
			}
		}
		s.GroupSettings = s.GroupSettings.With(name, settings)
		s.reconfigureQueue(name)
	}
}
