package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// Gateways apply these rules to their clients' requests. They are no part of the replicated command.

// WithCopies returns the command with QueueCopyRecords turned on, if it names a dead-letter topic and nothing
// else decides that setting. A dead letter without a copy is useless once its original has expired.
func (c AlterSettings) WithCopies(s *State) AlterSettings {
	_, stored := s.Stored(c.Scope, c.Name)[QueueCopyRecords]
	_, set := c.Set[QueueCopyRecords]
	if strings.TrimSpace(c.Set[QueueDeadLetterTopic]) != "" && !stored && !set && !slices.Contains(c.Unset, QueueCopyRecords) {
		c.Set = maps.Clone(c.Set)
		c.Set[QueueCopyRecords] = "true"
	}
	return c
}

// CheckHeldLetters rejects a command that takes a queue away from a dead-letter topic with inherited retention.
// Only that queue keeps the topic's letters from expiring: see Holders.
func (c AlterSettings) CheckHeldLetters(s *State) error {
	next, named := c.Set[QueueDeadLetterTopic]
	if c.Scope != ScopeGroup || s.Queue(c.Name) == nil || !named && !slices.Contains(c.Unset, QueueDeadLetterTopic) {
		return nil
	}
	former := s.Stored(c.Scope, c.Name)[QueueDeadLetterTopic]
	if t := s.Topic(id.Topic(former)); t == nil || former == strings.TrimSpace(next) || !t.resumed().Retention.Inherited {
		return nil
	}
	return fmt.Errorf("the dead letters in topic %q would expire by the cluster's default retention; redrive those "+
		"that you need, and then give that topic its own %s: %w", former, RetentionMillis, ErrInvalidSetting)
}
