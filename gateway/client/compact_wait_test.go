package client

import (
	"testing"

	"troupe/gateway/protocol"

	"github.com/google/go-cmp/cmp"
)

func TestCompactionWaitsForReachableReplicas(t *testing.T) {
	done := &CompactionState{End: 10}
	for name, row := range map[string]struct {
		follower protocol.DescribedReplica
		want     CompactionProgress
	}{
		"finished": {protocol.DescribedReplica{State: "replicate", Compaction: done}, CompactionProgress{Done: true, Percent: 100}},
		"running": {protocol.DescribedReplica{State: "replicate", Compaction: &CompactionState{End: 9, Running: true, Percent: 40}},
			CompactionProgress{Percent: 40}},
		"purging": {protocol.DescribedReplica{State: "replicate", Compaction: &CompactionState{Point: 10, End: 10, Running: true}},
			CompactionProgress{}},
		"at a later point": {protocol.DescribedReplica{State: "replicate", Compaction: &CompactionState{Point: 20, End: 10, Running: true}},
			CompactionProgress{Done: true, Percent: 100}},
		"blocked": {protocol.DescribedReplica{Node: 2, State: "replicate", Compaction: &CompactionState{Waiting: "no disk space"}},
			CompactionProgress{Waiting: "broker 0000000000000002: no disk space"}},
		"replicating but silent": {protocol.DescribedReplica{State: "snapshot"}, CompactionProgress{Percent: 99}},
		"away":                   {protocol.DescribedReplica{Node: 2, State: "away"}, CompactionProgress{Done: true, Percent: 100, Unreachable: []Node{2}}},
		"leaving":                {protocol.DescribedReplica{Role: "leaving", State: "replicate"}, CompactionProgress{Done: true, Percent: 100}},
	} {
		got := CompactionProgress{Point: 10, Now: protocol.DescribedPartition{
			Leader: 1, Ready: true, Compaction: done, Members: []protocol.DescribedReplica{{Role: "leader"}, row.follower},
		}}
		got.assess()
		row.want.Point, row.want.Now = got.Point, got.Now
		if diff := cmp.Diff(row.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	leaderless := CompactionProgress{}
	leaderless.assess()
	if leaderless.Done || leaderless.Waiting == "" {
		t.Errorf("without a leader: %+v", leaderless)
	}
}
