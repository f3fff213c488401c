package groups

import (
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestOffsetsOfDeletedTopicsStayUntilALimitNears(t *testing.T) {
	h := newHost(t, Limits{Groups: 2})
	h.c.Know(topics(19, 16, 17, 18))
	ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 3}))
	s := topics(19, 17)
	for version, topic := range []id.TopicID{18, 16} {
		s.Deleted = s.Deleted.With(topic, &catalog.DeletedTopic{Topic: &catalog.Topic{ID: topic}, Version: id.Offset(version)})
	}
	h.c.Know(s)
	if h.pass(sweepInterval); h.committed("g", first) != 3 || len(h.purges) > 0 {
		t.Fatalf("offset %d, purges %v", h.committed("g", first), h.purges)
	}
	ask[*Committed](h, committing("h", Commit{Partition: other}))
	if h.pass(sweepInterval); !slices.Equal(h.purges, []id.TopicID{16}) {
		t.Errorf("purges %v, want only the topic with offsets", h.purges)
	}
}
