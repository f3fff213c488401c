package catalog

import "troupe/partitions/queues"

// GroupDefault returns the value of a group setting that applies if neither the group nor the cluster
// has one. For a queue that does not exist, it is the value that the queue would start with.
func (s *State) GroupDefault(group string, setting Setting) string {
	switch q := s.Queue(group); {
	case setting.Name == QueueIsolationLevel && q == nil && s.Level >= QueueKeys:
		return "read_committed"
	case setting.Name == QueueOffsetReset && q != nil:
		for topic := range q.Topics.Keys() {
			if s.QueueDefaultStart(group, topic) == queues.StartLatest {
				return "latest"
			}
		}
	}
	return setting.Default
}

// HasOnlyCreationSettings reports whether a queue's only setting is the one that OpenQueue.ReadCommitted
// stores. Keeping it after the queue's deletion would change nothing, but count towards MaxConfigured.
func (s *State) HasOnlyCreationSettings(name string) bool {
	stored := s.GroupSettings.At(name)
	return len(stored) == 1 && stored[QueueIsolationLevel] == "read_committed"
}
