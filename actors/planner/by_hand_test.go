package planner

import (
	"fmt"
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Manual assignments stay in place. Brokers get their even shares by moves of other partitions.
func TestBalanceLeavesWhatWasAssignedByHand(t *testing.T) {
	for _, replicas := range []string{"1", "3"} {
		for number := range int32(8) {
			w := newModelCluster(t, 1, 2, 3, 4)
			w.settle()
			w.create("t", 8, map[string]string{"replicas": replicas})
			w.settle()
			at := id.Partition{Topic: catalog.FirstUserTopic, Number: number}
			for range 3 { // replace the last replica by a new preferred leader on a broker that has none
				a, _ := w.fold.State().Assignment(at)
				nodes := nodesOf(a.Replicas)
				free := slices.DeleteFunc([]id.Node{1, 2, 3, 4}, func(n id.Node) bool { return slices.Contains(nodes, n) })[0]
				nodes = append([]id.Node{free}, nodes[:len(nodes)-1]...)
				if r := w.apply(catalog.Assign{Partition: at, Nodes: nodes, If: catalog.AnyVersion}); r.Err != nil {
					t.Fatal(r.Err)
				}
				w.settle()
				if a, _ := w.fold.State().Assignment(at); fmt.Sprint(nodesOf(a.Replicas)) != fmt.Sprint(nodes) {
					t.Errorf("%s replicas: partition %d was assigned to %v, and is on %v", replicas, number, nodes, nodesOf(a.Replicas))
				}
			}
		}
	}
}

func TestAssignmentToANewBrokerSurvivesItsRegistration(t *testing.T) {
	w := newModelCluster(t, 1, 2, 3)
	w.settle()
	w.create("t", 1, map[string]string{"replicas": "3"})
	at, nodes := id.Partition{Topic: catalog.FirstUserTopic}, []id.Node{2, 3, 4}
	w.bringUp(4)
	if r := w.apply(catalog.Assign{Partition: at, Nodes: nodes, If: catalog.AnyVersion}); r.Err != nil {
		t.Fatal(r.Err)
	}
	w.arrive()
	w.cutLink(4) // so that the planner cannot register it yet
	w.settle()
	if a, _ := w.fold.State().Assignment(at); !slices.Equal(nodesOf(a.Replicas), nodes) {
		t.Errorf("the partition was assigned to %v, and is on %v", nodes, nodesOf(a.Replicas))
	}
}
