package groups

import (
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestTopicsRead(t *testing.T) {
	s := &catalog.State{}
	for i, name := range []id.Topic{"a", "b", "c"} {
		topic := &catalog.Topic{ID: id.TopicID(16 + i), Name: name}
		s.Topics, s.ByName = s.Topics.With(topic.ID, topic), s.ByName.With(name, topic.ID)
	}
	classic := []Member{{
		Protocols:  []Protocol{{Name: "range", Metadata: []byte("\x00\x00\x00\x00\x00\x01\x00\x01a")}},
		Assignment: encodeAssignment(0, []id.Partition{{Topic: 18}}, s),
	}}
	for name, c := range map[string]struct {
		group Group
		want  []id.TopicID
	}{
		"commits":      {Group{Commits: []Commit{{Partition: id.Partition{Topic: 17}}, {Partition: id.Partition{Topic: 99}}}}, []id.TopicID{17}},
		"subscription": {Group{Kind: Heartbeat, Members: []Member{{Topics: []id.Topic{"c", "deleted"}}}}, []id.TopicID{18}},
		"pattern":      {Group{Kind: Heartbeat, Members: []Member{{Pattern: "b", Target: []id.Partition{{Topic: 17}}}}}, []id.TopicID{17}},
		"classic":      {Group{Kind: Classic, Type: "consumer", Protocol: "range", Members: classic}, []id.TopicID{16, 18}},
		"connect":      {Group{Kind: Classic, Type: "connect", Protocol: "range", Members: classic}, nil},
	} {
		if got := c.group.TopicsRead(s); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
