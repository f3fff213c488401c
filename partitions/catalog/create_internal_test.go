package catalog

import (
	"testing"

	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

func TestCreateInternal(t *testing.T) {
	s := booted(t)
	c := CreateInternal{Topic: 2, Name: "__groups", Partitions: 3, Settings: map[string]string{"retention.bytes": "1MiB"}, Placements: PlaceOn(3, 7), At: 5}
	s.want(c, ErrLevel) // an older broker would stop at it
	s.want(Raise{Level: Groups}, nil)
	first := s.want(c, nil).Topic
	if first.ID != 2 || len(first.Partitions) != 3 || first.Effective().Retention.Bytes != 1<<20 || s.machine.State().Topic("__groups") != first {
		t.Fatalf("%+v", first)
	}
	c.At, c.Placements = 6, nil
	if again := s.want(c, nil).Topic; again != first {
		t.Errorf("proposed a second time it left %+v", again)
	}

	before := *s.machine.State()
	for _, change := range []func(*CreateInternal){
		func(c *CreateInternal) { c.Topic = 3; c.Name = "groups" },
		func(c *CreateInternal) { c.Topic = 3 },         // the name is taken
		func(c *CreateInternal) { c.Name = "__others" }, // the ID is taken
		func(c *CreateInternal) { c.Topic, c.Name = 0, "__others" },
		func(c *CreateInternal) { c.Topic, c.Name = FirstUserTopic, "__others" },
		func(c *CreateInternal) { c.Topic, c.Name, c.Partitions = 3, "__others", 4 },
	} {
		wrong := c
		wrong.Placements = PlaceOn(3, 7)
		change(&wrong)
		s.want(wrong, ErrInvalidCommand)
	}
	after := *s.machine.State()
	before.Version = after.Version
	if d := cmp.Diff(before, after, plainMaps); d != "" {
		t.Errorf("refused commands changed (-before +after):\n%s", d)
	}

	s.want(DeleteTopic{Topic: 2}, ErrInvalidName)
	s.want(AlterTopic{Topic: 2, Set: map[string]string{"retention.bytes": "-1"}}, ErrInvalidName)
	s.want(AddPartitions{Topic: 2, Partitions: 4, Placements: PlaceOn(1, 7)}, ErrInvalidName)
	if users := s.want(topic("orders", 1), nil).Topic; users.ID != FirstUserTopic {
		t.Errorf("the first topic of a user's is %v", users.ID)
	}
	restored := NewStateMachine()
	if err := restored.Restore(s.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(s.machine.State(), restored.State(), plainMaps); d != "" {
		t.Errorf("restored (-want +got):\n%s", d)
	}
	if _, ok := restored.State().Assignment(id.Partition{Topic: 2, Number: 2}); !ok {
		t.Error("its last partition is not known")
	}
}
