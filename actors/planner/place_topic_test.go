package planner

import (
	"errors"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestPlacementsOfANewTopic(t *testing.T) {
	for _, test := range []struct {
		brokers, down, setting int
		replicas               int
		err                    error
	}{
		{brokers: 2, replicas: 1},
		{brokers: 3, down: 1, replicas: 3},
		{brokers: 3, down: 1, setting: 3, replicas: 3},
		{brokers: 3, down: 1, setting: 1, replicas: 1},
		{brokers: 3, down: 1, setting: 5, err: catalog.ErrTooFewNodes},
		{brokers: 3, down: 2, err: partitions.ErrNotReady},
		{brokers: 4, down: 1, replicas: 3},
		{brokers: 4, down: 2, replicas: 3},
		{brokers: 6, down: 2, setting: 5, replicas: 5},
	} {
		brokers := []id.Node{1, 2, 3, 4, 5, 6}[:test.brokers]
		w := newModelCluster(t, brokers...)
		w.settle()
		for _, n := range brokers[:test.down] {
			w.takeDown(n)
		}
		isDown := func(n id.Node) bool { return int(n) <= test.down }
		placements, err := w.input().Place("t", catalog.FirstUserTopic, 0, 12, test.setting)
		if !errors.Is(err, test.err) {
			t.Errorf("%+v: %v", test, err)
		}
		up, leaders := test.brokers-test.down, map[id.Node]bool{}
		for _, nodes := range placements {
			leaders[nodes[0]] = true
			live := slices.DeleteFunc(slices.Clone(nodes), isDown)
			if len(nodes) != test.replicas || isDown(nodes[0]) || len(live) != min(up, test.replicas) {
				t.Errorf("%+v: placed on %v", test, nodes)
			}
		}
		if err == nil && len(leaders) != up {
			t.Errorf("%+v: the preferred leaders are %v", test, leaders)
		}
	}
}

func TestAddedPartitionsGetTheFactorOfTheirTopic(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3, 4, 5)
	w.settle()
	w.create("default", 1, nil)
	w.create("single", 1, map[string]string{"replicas": "1"})
	w.apply(catalog.CreateTopic{Name: "assigned", Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3, 4, 5)})
	w.apply(catalog.CreateTopic{Name: "growing", Partitions: 1, Placements: catalog.PlaceOn(1, 1)})
	state := w.fold.State()
	for name, want := range map[id.Topic]int{"default": 3, "single": 1, "assigned": 5, "growing": 3} {
		if got := state.AddedReplicas(state.Topic(name)); got != want {
			t.Errorf("%s: %d replicas, want %d", name, got, want)
		}
	}
}

func TestCatalogStaysReplicatedBesideADeadBroker(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	w.settle()
	w.takeDown(3)
	w.now += 2 * id.Timestamp(w.planner.ReplaceAfter.Milliseconds())
	w.settle()
	if n := w.catalogHas(); n != 3 {
		t.Errorf("the catalog has %d replicas, want 3", n)
	}
}
