package client

import (
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Readers keep the topic metadata that they started with. Leader changes and the topic's deletion
// reach them, however often partitions were added since.
func TestFormerTopicsHear(t *testing.T) {
	c := newFakeBroker("pets", 1).client(t)
	at := map[id.Node]string{1: "a:1", 2: "b:1"}
	meta := func(partitions int32, leader id.Node, term id.Term) *protocol.MetadataTopic {
		m := &protocol.MetadataTopic{Topic: "pets", TopicID: 7}
		for n := range partitions {
			m.Partitions = append(m.Partitions, protocol.MetadataPartition{Partition: n, Leader: leader, Term: term})
		}
		return m
	}
	first := c.topics.merge(meta(1, 1, 1), at, 0)
	second := c.topics.merge(meta(2, 1, 1), at, 0)
	third := c.topics.merge(meta(4, 1, 1), at, 0)
	if same := c.topics.merge(meta(4, 2, 2), at, 0); same != third || third.producers[0] != first.producers[0] {
		t.Error("the topic or its first producer is another one")
	}
	for i, topic := range []*topic{first, second, third} {
		if got := topic.leader(0); got != "b:1" {
			t.Errorf("%d times before: the leader is at %q", 2-i, got)
		}
	}
	c.topics.forget("pets", 7, protocol.NewError(protocol.CodeUnknownTopic, "it is no more"))
	for i, topic := range []*topic{first, second, third} {
		if topic.cause.Load() == nil {
			t.Errorf("%d times before: it goes on", 2-i)
		}
	}
}

// A client that recreates a topic writes to the new one from then on, even if it had not noticed
// the deletion.
func TestCreatedTopicIsTheOneWrittenTo(t *testing.T) {
	b := newFakeBroker("pets", 1)
	c := b.client(t)
	for _, value := range []string{"old", "new", "newer"} {
		if err := c.ProduceSync(t.Context(), &Record{Topic: "pets", Value: []byte(value)}); err != nil {
			t.Fatalf("%s: %v", value, err)
		}
		if got := b.values(t, "pets", 0); len(got) != 1 || got[0] != value {
			t.Errorf("the topic has %v, and %s was written", got, value)
		}
		if _, err := c.CreateTopic(t.Context(), "pets", 1, nil); err != nil { // the fake replaces an earlier topic
			t.Fatal(err)
		}
	}
}

// Metadata from before a topic's creation is ignored afterwards.
func TestNewsFromBeforeACreationIsOld(t *testing.T) {
	c := newFakeBroker("pets", 1).client(t)
	before := &protocol.MetadataTopic{Topic: "pets", TopicID: 1}
	if c.topics.merge(before, nil, 5) == nil {
		t.Fatal("it is refused before")
	}
	c.topics.created("pets", 2, 6)
	if c.topics.merge(before, nil, 5) != nil || len(*c.topics.known.Load()) > 0 {
		t.Error("the earlier topic is known again")
	}
}
