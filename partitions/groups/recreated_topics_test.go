package groups

import (
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// recreated returns the states after the deletion of topic t, and after its creation with another ID.
func recreated(s *catalog.State) (deleted, created catalog.State) {
	t := *s.Topic("t")
	deleted = *s
	deleted.Topics, deleted.ByName = s.Topics.Without(t.ID), s.ByName.Without("t")
	created, t.ID = deleted, s.NextTopic
	created.Topics, created.ByName, created.NextTopic = deleted.Topics.With(t.ID, &t), deleted.ByName.With("t", t.ID), t.ID+1
	return deleted, created
}

func TestClassicGroupStartsOverInARecreatedTopic(t *testing.T) {
	for name, seesDeletion := range map[string]bool{"in two steps": true, "at once": false} {
		t.Run(name, func(t *testing.T) {
			c := classicGroup(t, "")
			deleted, created := recreated(c.c.topics)
			if seesDeletion {
				c.c.Know(&deleted)
				expect(t, "after the deletion", c.beat(c.member, c.generation), nil)
			}
			c.c.Know(&created)
			expect(t, "after the creation", c.beat(c.member, c.generation), ErrRebalancing)
			p := id.Partition{Topic: created.Topic("t").ID}
			commit := func() int {
				q := &CommitOffsets{Group: "g", Member: c.member, Epoch: c.generation, Offsets: []Commit{{Partition: p, Offset: 20}}}
				q.Offsets = append(q.Offsets, Commit{Partition: id.Partition{Topic: p.Topic, Number: 9}})
				a := ask[*Committed](c.host, q)
				if a.Err != nil || (a.Errors[1] == nil) != (c.generation == 1) {
					t.Errorf("a commit with a missing partition in epoch %d: %+v", c.generation, a)
				}
				return len(c.machine.Group("g").Commits)
			}
			if commit() != 0 {
				t.Error("the position in the deleted topic was stored for the new one")
			}
			c.joined(c.sendJoin())
			c.sync()
			if commit() != 1 {
				t.Error("a commit of the next epoch was dropped")
			}
		})
	}
}

func TestUndeletionNeedsNoRebalance(t *testing.T) {
	c := classicGroup(t, "")
	whole := c.c.topics
	deleted, _ := recreated(whole)
	c.c.Know(&deleted)
	c.c.Know(whole)
	expect(t, "heartbeat", c.beat(c.member, c.generation), nil)
}

func TestStaticMemberRebalancesForAddedPartitions(t *testing.T) {
	for topic, want := range map[string]int32{"t:4": 1, "t:5": 2} {
		c := classicGroup(t, "pod")
		c.c.topics = atNewestLevel(topic) // as at a coordinator that has taken over since
		c.member = ""
		if got := c.joined(c.sendJoin()).Epoch; got != want {
			t.Errorf("after a restart with %s, the epoch is %d, want %d", topic, got, want)
		}
	}
}

func TestGroupWithAStaticLeaderRebalancesWhenItsTopicGrows(t *testing.T) {
	for instance, want := range map[string]error{"": nil, "pod": ErrRebalancing} {
		c := classicGroup(t, instance)
		beat := &ClassicBeat{Group: "g", Member: c.member, Instance: instance, Epoch: c.generation}
		c.c.Know(atNewestLevel("t:4", "other:1"))
		expect(t, "after the creation of another topic", ask[*Done](c.host, beat).Err, nil)
		c.c.Know(atNewestLevel("t:5", "other:1"))
		expect(t, "after the growth", ask[*Done](c.host, beat).Err, want)
	}
}
