package catalog

import (
	"errors"
	"testing"

	"troupe/partitions/id"
)

func TestPinsNeedTheirLevel(t *testing.T) {
	machine, next := NewStateMachine(), id.Offset(0)
	two := [][]id.Node{{1, 2}}
	for _, step := range []struct {
		command Command
		want    error
	}{
		{Bootstrap{Cluster: 1, Node: 1}, nil},
		{Raise{Level: KafkaParity - 1}, nil},
		{CreateTopic{Name: "a", Partitions: 1, Placements: two, Pinned: true}, ErrLevel},
		{Raise{Level: KafkaParity}, nil},
		{CreateTopic{Name: "a", Partitions: 1, Placements: two}, ErrInvalidAssignment},
		{CreateTopic{Name: "a", Partitions: 1, Placements: [][]id.Node{{}}, Pinned: true}, ErrInvalidAssignment},
		{CreateTopic{Name: "a", Partitions: 1, Placements: two, Pinned: true, Settings: map[string]string{"replicas": "5"}}, ErrInvalidAssignment},
		{CreateTopic{Name: "a", Partitions: 1, Placements: two, Pinned: true, Settings: map[string]string{"replicas": "3"}}, nil},
		{AddPartitions{Topic: FirstUserTopic, Partitions: 2, Placements: two, Pinned: true}, nil},
	} {
		if err := machine.Apply(next, Batch(step.command, 1)).(Result).Err; !errors.Is(err, step.want) {
			t.Fatalf("%+v: %v, want %v", step.command, err, step.want)
		}
		next++
	}
	if all := machine.State().Topic("a").Partitions; !all[0].Pinned || !all[1].Pinned {
		t.Errorf("not pinned: %+v", all)
	}
}
