package catalog

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

func TestAddPartitions(t *testing.T) {
	s := booted(t)
	first := s.want(topic("orders", 2), nil).Topic
	add := AddPartitions{Topic: first.ID, Partitions: 4, Placements: PlaceOn(2, 7)}
	s.want(add, ErrLevel)
	if err := s.machine.State().CanAddPartitions(); err == nil || !strings.Contains(err.Error(), "the cluster is at level 1") {
		t.Errorf("at the first level: %v", err)
	}
	s.want(Raise{Level: NodeLevels}, nil)
	if err := s.machine.State().CanAddPartitions(); err != nil {
		t.Error(err)
	}
	before := s.machine.State()
	larger := s.want(add, nil).Topic
	if d := cmp.Diff(first.Partitions, larger.Partitions[:2]); d != "" || len(larger.Partitions) != 4 || len(first.Partitions) != 2 {
		t.Fatalf("%d partitions, those that there were (-want +got):\n%s", len(larger.Partitions), d)
	}
	if before.Topic("orders") != first || s.machine.State().Topic("orders") != larger {
		t.Fatal("a state that was handed out changed, or the new one does not have them")
	}
	seen := map[id.Replica]bool{}
	for n, a := range larger.Partitions {
		for _, r := range a.Replicas {
			if seen[r.Replica] || r.Replica >= s.machine.State().NextReplica {
				t.Errorf("partition %d has replica %d, which was given before or will be", n, r.Replica)
			}
			seen[r.Replica] = true
		}
		if a.Moving() || len(a.Founders) != 1 {
			t.Errorf("partition %d: %+v", n, a)
		}
	}

	if again := s.want(add, nil).Topic; again != larger { // retried, because the response was lost
		t.Errorf("as many as there are: %+v", again)
	}
	for _, rejected := range []struct {
		command AddPartitions
		err     error
	}{
		{AddPartitions{Topic: first.ID, Partitions: 3}, ErrInvalidPartitions},
		{AddPartitions{Topic: first.ID, Partitions: MaxPartitions + 1}, ErrInvalidPartitions},
		// placed before the other partitions were added
		{AddPartitions{Topic: first.ID, Partitions: 6, Placements: PlaceOn(4, 7)}, partitions.ErrNotReady},
		{AddPartitions{Topic: first.ID, Partitions: 5, Placements: [][]id.Node{{7, 7, 7}}}, ErrInvalidAssignment},
		{AddPartitions{Topic: 99, Partitions: 5, Placements: PlaceOn(1, 7)}, partitions.ErrUnknownTopic},
		{AddPartitions{Topic: TopicID, Partitions: 2, Placements: PlaceOn(1, 7)}, ErrInvalidName},
	} {
		s.want(rejected.command, rejected.err)
		if now := s.machine.State().Topic("orders"); now != larger {
			t.Fatalf("%+v changed the topic", rejected.command)
		}
	}
	s.want(DeleteTopic{Topic: first.ID}, nil)
	if doomed := s.machine.State().Doomed; len(doomed) != 4 || doomed[3].Partition.Number != 3 {
		t.Errorf("doomed: %+v", doomed)
	}
}
