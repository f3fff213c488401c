package simulation

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestLeavingReplicaOnWipedBrokerCountsAsLost(t *testing.T) {
	w := &World{}
	w.damageMap = newDamageMap(w)
	c := &Cluster{world: w, brokers: []*Broker{{identity: 1}, {identity: 2}}}
	topic := &catalog.Topic{ID: catalog.FirstUserTopic, Partitions: []catalog.Assignment{{
		Replicas: []partitions.Placed{{Node: 1, Replica: 11}, {Node: 3, Replica: 13}},
		Leaving:  []partitions.Placed{{Node: 2, Replica: 12}, {Node: 4, Replica: 14}},
	}}}
	c.markLostAtCreation(topic, 0)
	if diff := cmp.Diff([]id.Replica{13, 14}, w.damageMap.damaged(id.Partition{Topic: topic.ID})); diff != "" {
		t.Errorf("lost replicas (-want +got):\n%s", diff)
	}
}
