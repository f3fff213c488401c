package exchange

import (
	"fmt"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// ResolveCompacted is ResolveWritable for a request to compact the topic. If the topic cannot be
// compacted, the error wraps partitions.ErrNotCompacted and gives the next step.
func (s CatalogView) ResolveCompacted(name string, topic id.TopicID) (*catalog.Topic, error) {
	t, err := s.ResolveWritable(name, topic)
	switch {
	case err != nil:
		return nil, err
	case t.Effective().Compaction.Enabled:
		return t, nil
	case s.Doubt != nil:
		return nil, s.missing("the topic is not compacted")
	}
	return nil, fmt.Errorf("%s: %w", whyNotCompacted(t), partitions.ErrNotCompacted)
}

func whyNotCompacted(t *catalog.Topic) string {
	const enable = "`troupe topic alter %s --set cleanup.policy=%s`"
	switch policy := t.KafkaSettings()[catalog.CleanupPolicy]; {
	case t.Compacted():
		return "compaction is suspended until the topic's restore from a backup is confirmed"
	case t.LegacyPolicy && strings.Contains(policy, "compact"):
		return fmt.Sprintf("this topic's cleanup.policy was stored by an older Troupe version, which used the same "+
			"value for compacted topics and for topics that keep every record; to allow compaction, confirm the "+
			"policy with "+enable, t.Name, policy)
	}
	return fmt.Sprintf("cleanup.policy does not include compact; to keep only the newest record of each key, run "+
		enable, t.Name, "compact")
}
