package catalog

import (
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Holders returns the queues for which inherited retention keeps a topic's records, even while the topic is
// deleted. A queue holds its dead letters until they are redriven or discarded, under its name with
// RedrivePrefix.
func (s *State) Holders(topic id.TopicID) (all []partitions.Holder) {
	t := s.StoredTopic(topic)
	if t == nil {
		return nil
	}
	for _, name := range s.QueuesOf(topic) {
		all = append(all, partitions.Holder{Name: name, Queue: s.QueueID(name, topic)})
	}
	if s.Topics.At(topic) != nil {
		for _, name := range s.awaiting(t.Name) {
			all = append(all, partitions.Holder{Name: name})
		}
	} else {
		for queue, q := range s.queueIndex.suspended.All() {
			if q.topic == topic {
				all = append(all, partitions.Holder{Name: q.name, Queue: queue})
			}
		}
	}
	writesHere := func(queue string) bool {
		return s.GroupSettings.At(queue)[QueueDeadLetterTopic] == string(t.Name) && s.Queue(queue) != nil
	}
	all = slices.DeleteFunc(all, func(h partitions.Holder) bool {
		queue, internal := strings.CutPrefix(h.Name, RedrivePrefix)
		return internal && !writesHere(queue)
	})
	if _, enabled := t.Settings[DeadLettersEnable]; !enabled { // letters stay while it is false
		return all
	}
	for queue := range s.Queues.Keys() {
		if writesHere(queue) &&
			!slices.ContainsFunc(all, func(h partitions.Holder) bool { return h.Name == RedrivePrefix+queue }) {
			all = append(all, partitions.Holder{Name: RedrivePrefix + queue})
		}
	}
	return all
}

// EndsHolds reports whether a change gives the topic its own limit by age instead of an inherited one. Even a
// longer one deletes the unfinished and backfilled records that are older.
func (t *Topic) EndsHolds(after *Topic) bool {
	now := after.resumed().Retention
	return t.resumed().Retention.Inherited && now.ByAge && !now.Inherited
}

// InheritsExpiry reports whether the topic's records expire by a limit that it inherits.
func (t *Topic) InheritsExpiry() bool {
	retention := t.resumed().Retention
	return retention.ByAge && retention.Inherited
}

// resumed is Effective with the limits that a restore has suspended.
func (t *Topic) resumed() partitions.Settings {
	confirmed := *t
	confirmed.Restore = RestoreState{}
	return confirmed.Effective()
}

// checkHeldLetters rejects the removal of DeadLettersEnable while only that setting keeps dead letters from expiring.
func (s *State) checkHeldLetters(t, after *Topic) error {
	removed := t.Settings[DeadLettersEnable] != "" && after.Settings[DeadLettersEnable] == ""
	if !removed || s.Level < SafeDefaults || t.Restore.Phase == RestoreLoading || !after.resumed().Retention.Inherited {
		return nil
	}
	for _, h := range s.Holders(t.ID) {
		if queue, letters := strings.CutPrefix(h.Name, RedrivePrefix); letters {
			return fmt.Errorf("without %s, the dead letters of queue %q would expire by the cluster's default retention; "+
				"set it to false instead, or give the topic its own %s: %w", DeadLettersEnable, queue, RetentionMillis, ErrInvalidSetting)
		}
	}
	return nil
}

// checkProtectedHolds rejects a change that would let a protected topic delete unfinished records.
func (s *State) checkProtectedHolds(t, after *Topic) error {
	if s.Level < SafeDefaults || !t.Protected() || t.Restore.Phase == RestoreLoading || !t.EndsHolds(after) ||
		len(s.Holders(t.ID)) == 0 {
		return nil
	}
	return t.errProtected(fmt.Sprintf("it cannot have a %s of its own, which deletes unfinished jobs", RetentionMillis))
}
