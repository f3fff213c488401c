package real

import (
	"slices"
	"testing"

	"troupe/gateway/protocol"
	"troupe/simulation/seaweed"
)

func TestOrphansAndMissingObjectsAreSeen(t *testing.T) {
	partitions := []protocol.DescribedPartition{{Partition: 1, Tier: &protocol.TierState{Segments: 2, Bytes: 30}}}
	exact := []seaweed.Object{
		{Key: "c/t/1/1.segment", Size: 10}, {Key: "c/t/1/2.segment", Size: 20}, {Key: "c/t/1/2.manifest", Size: 5},
	}
	if got, err := matchObjects(exact, "c/t/", partitions); err != nil || !slices.Equal(got[0], exact[:2]) {
		t.Fatalf("got %v, %v", got, err)
	}
	with := func(key string) []seaweed.Object { return append(slices.Clone(exact), seaweed.Object{Key: key}) }
	for name, listed := range map[string][]seaweed.Object{
		"orphan segment":    with("c/t/1/3.segment"),
		"old manifest":      with("c/t/1/1.manifest"),
		"other partition":   with("c/t/10/1.segment"),
		"missing segment":   exact[1:],
		"missing manifest":  exact[:2],
		"truncated segment": append(slices.Clone(exact[1:]), seaweed.Object{Key: exact[0].Key, Size: 9}),
	} {
		if _, err := matchObjects(listed, "c/t/", partitions); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
