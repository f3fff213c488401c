package simulation

import (
	"encoding/binary"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal"
)

func TestOnlyRenamedCheckpointProvesDurability(t *testing.T) {
	v := victim{owner: 1, name: "00000000000000000007"}
	frame := wal.AppendFrame(nil, v.owner, partitions.Entry{Index: 7, Term: 2, Type: partitions.EntryBatch}, 6)
	segment := append(binary.AppendUvarint(nil, uint64(len(frame))), frame...)
	checkpoint := wal.AppendCheckpoint(nil, v.owner, &partitions.Checkpoint{Index: 7, Term: 2})
	for suffix, want := range map[string]id.Index{"": 0, tempSuffix: 7} {
		name := "checkpoint-" + v.name + suffix
		files := map[string][]byte{v.name: segment, name: checkpoint}
		if got, _ := unproven(files, v, 0, len(segment)); got != want {
			t.Errorf("with %s, the first entry that may be lost is %d, want %d", name, got, want)
		}
	}
}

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
