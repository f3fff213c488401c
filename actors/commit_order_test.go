package actors

import (
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// The first commit waits for the topic of groups to open. The second finds it in the catalog.
func TestCommitsKeepOrderWhileGroupsTopicOpens(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	b := c.brokers[0]
	c.until("at the level", func() bool { return b.level() == catalog.NewestLevel })
	c.create(b, "orders", 1, b)
	first, _ := b.coordinate(commit("g", 1))
	c.until("in the catalog", func() bool { return b.node.Router().Catalog().Topics.At(groups.TopicID) != nil })
	if len(first.all) > 0 {
		t.Fatal("the first commit no longer waits")
	}
	second, _ := b.coordinate(commit("g", 2))
	c.until("committed", func() bool { return len(first.all) > 0 && len(second.all) > 0 })
	fetched, _ := b.coordinate(&groups.FetchOffsets{Group: "g", All: true})
	c.until("fetched", func() bool { return len(fetched.all) > 0 })
	if got := fetched.only(t).(*groups.Fetched); len(got.Offsets) != 1 || got.Offsets[0].Offset != 2 {
		t.Errorf("committed offsets: %+v", got)
	}
}
