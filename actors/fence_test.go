package actors

import (
	"errors"
	"slices"
	"testing"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/groups"
)

func TestFenceRejectsWritesAndServesReads(t *testing.T) {
	c, p := replicated(t)
	b := c.leader(p)
	b.node.Fence("a second cluster")
	router := b.node.Router()
	got := map[string]error{"produce": b.produce(p, "e").Err}
	admin.New(router).DeleteTopic(p.Topic, func(err error) { got["delete topic"] = err })
	router.DeleteRecords(p, partitions.DeleteRecords{}, func(a partitions.DeleteAnswer) { got["delete records"] = a.Err })
	router.Coordinate(&groups.CommitOffsets{}, func(a groups.Answer) { got["commit"] = a.Refused() })
	for _, write := range []string{"produce", "delete topic", "delete records", "commit"} {
		if !errors.Is(got[write], partitions.ErrUnavailable) {
			t.Errorf("%s: %v", write, got[write])
		}
	}
	if f := b.fetch(p, 0); f.Err != nil || !slices.Equal(values(t, f.Batches), []string{"a", "b", "c", "d"}) {
		t.Errorf("fetched %q, %v", values(t, f.Batches), f.Err)
	}
	if !slices.Contains(b.node.Problems(), "a second cluster") {
		t.Errorf("problems: %q", b.node.Problems())
	}
}
