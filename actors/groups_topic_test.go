package actors

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// coordinate sends a request to a group's coordinator through a broker.
func (b *testBroker) coordinate(q groups.Request) (*responses[groups.Answer], func()) {
	a := &responses[groups.Answer]{}
	return a, b.node.Router().Coordinate(q, a.take)
}

func commit(group string, offset id.Offset) *groups.CommitOffsets {
	return &groups.CommitOffsets{Group: group, Epoch: -1, Offsets: []groups.Commit{{Partition: id.Partition{Topic: 16}, Offset: offset, LeaderEpoch: -1}}}
}

// The groups topic is created once, with the first group.
func TestGroupsTopic(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	for q, want := range map[groups.Request]error{
		&groups.List{}: nil, &groups.FetchOffsets{Group: "g"}: nil, &groups.Describe{Group: "g"}: groups.ErrUnknownGroup,
		&groups.ClassicBeat{Group: "g"}: groups.ErrUnknownMember,
	} {
		resp, _ := c.brokers[1].coordinate(q)
		c.run()
		if err := resp.only(t).Refused(); !errors.Is(err, want) {
			t.Errorf("%T without any group: %v", q, err)
		}
	}
	if c.brokers[1].node.Router().Catalog().Topics.At(groups.TopicID) != nil {
		t.Fatal("a question created the topic")
	}

	var all []*responses[groups.Answer]
	for i := range 30 {
		a, _ := c.brokers[i%3].coordinate(commit("g", id.Offset(i)))
		all = append(all, a)
	}
	c.pass(5 * time.Second)
	for _, a := range all {
		a.only(t)
	}
	topic := c.brokers[1].node.Router().Catalog().Topics.At(groups.TopicID)
	if topic == nil || len(topic.Partitions) != int(groups.Partitions) || len(topic.Partitions[0].Replicas) != 3 {
		t.Fatalf("%+v", topic)
	}
	deleted := &responses[partitions.DeleteAnswer]{}
	c.brokers[0].node.Router().DeleteRecords(id.Partition{Topic: groups.TopicID}, partitions.DeleteRecords{Before: partitions.EverythingSoFar}, deleted.take)
	c.run()
	if err := deleted.only(t).Err; !errors.Is(err, catalog.ErrInvalidName) {
		t.Errorf("its records can be deleted: %v", err)
	}
}
