package actors

import (
	"log/slog"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Replicas that a recovered catalog does not list are reported, unless they are newer than its
// state or are being deleted.
func TestStraysAreShown(t *testing.T) {
	machine, disk := catalog.NewStateMachine(), newMemoryDisk()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 0xc, Node: 7}, catalog.CreateTopic{Name: "known", Partitions: 1, Placements: [][]id.Node{{7}}},
		catalog.CreateTopic{Name: "deleted", Partitions: 1, Placements: [][]id.Node{{7}}}, catalog.DeleteTopic{Topic: catalog.FirstUserTopic + 1},
	} {
		machine.Apply(id.Offset(i), catalog.Batch(c, 1))
	}
	state := *machine.State()
	state.NextReplica = 1000
	hold := func(topic id.TopicID, replicas ...id.Replica) {
		for _, r := range replicas {
			if err := disk.Create(id.Partition{Topic: topic}, r, nil, partitions.HardState{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	hold(catalog.TopicID, catalog.FirstReplica)
	hold(catalog.FirstUserTopic, 2)
	hold(catalog.FirstUserTopic+1, 3)
	hold(99, 1000)
	c := &catalogActor{
		shared: &shared{node: 7, seams: Seams{Disk: disk}, log: slog.New(slog.DiscardHandler)}, routing: newRoutingTable(), state: &state, epoch: 1 << 32,
		erasing: map[id.Replica]bool{50: true},
	}
	hold(99, 50)
	c.reportStrays()
	if p := c.routing.problems(); len(p) != 0 {
		t.Fatalf("%q", p)
	}
	hold(99, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49)
	c.reportStrays()
	if p := c.routing.problems(); len(p) != 1 || !strings.Contains(p[0], "replica 40 of t99/0, ") || !strings.Contains(p[0], "replica 47 of t99/0, 2 more)") {
		t.Fatalf("%q", p)
	}
	for r := id.Replica(40); r < 50; r++ {
		delete(disk.replicas, r)
	}
	c.reportStrays()
	if p := c.routing.problems(); len(p) != 0 {
		t.Fatalf("%q", p)
	}
	hold(99, 40)
	c.epoch = 0
	c.reportStrays()
	if p := c.routing.problems(); len(p) != 0 {
		t.Fatalf("a catalog that was never recovered: %q", p)
	}
}

func TestOnlyANewAndEmptyReplicaOfAPurgedTopicIsAGhost(t *testing.T) {
	machine := catalog.NewStateMachine()
	machine.Apply(0, catalog.Batch(catalog.Bootstrap{Cluster: 0xc, Node: 7}, 1))
	for _, c := range []struct {
		topic         id.TopicID
		bytes         int64
		created, want bool
	}{{99, 0, true, true}, {99, 1, true, false}, {99, 0, false, false}, {catalog.TopicID, 0, true, false}} {
		h := &hostedReplica{address: &address{partition: id.Partition{Topic: c.topic}}, created: c.created}
		if h.address.appendedBytes.Store(c.bytes); h.isGhost(machine.State()) != c.want {
			t.Errorf("%+v: got %t", c, !c.want)
		}
	}
}
