package actors

import (
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Raising the feature level changes no topic setting, but must still reach running partitions.
func TestUpgradeReconfiguresCompactedTopics(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.Compaction-1)
	b := c.brokers[0]
	c.until("the previous level", func() bool { return b.level() == catalog.Compaction-1 })
	topic := c.create(b, "table", 1, b)
	var altered responses[error]
	b.node.Router().AlterTopic(
		catalog.AlterTopic{Topic: topic.ID, Set: map[string]string{catalog.CleanupPolicy: "compact"}},
		func(_ *catalog.Topic, err error) { altered.take(err) })
	c.pass(time.Second)
	// The topic has no retention limit, so only compaction asks for the periodic tick.
	ticked := func() bool { return b.node.router.find(id.Partition{Topic: topic.ID}).retains.Load() }
	if err := altered.only(t); err != nil || ticked() {
		t.Fatalf("before the upgrade: error %v, compacting %v", err, ticked())
	}
	c.brokers[2].upgrade(catalog.NewestLevel)
	c.until("compaction", ticked)
}
