package replica_test

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestOffsetThatFollowersServeIsNotOutOfRangeForDeletion(t *testing.T) {
	g := newGroup(t, 1, 3)
	leader := g.lead()
	g.produce(leader)
	follower := g.members[leader%3+1].replica
	g.until(leader, func() bool { return follower.Status().HighWatermark == 1 })
	r := g.members[leader].replica
	for before, want := range map[id.Offset]error{1: partitions.ErrNotReady, 2: partitions.ErrOffsetOutOfRange} {
		r.DeleteRecords(partitions.DeleteRecords{Request: 99, Before: before}, moment(g.now))
		if got := r.Outbox().Deleted; len(got) != 1 || !errors.Is(got[0].Err, want) {
			t.Errorf("deleting before %d: got %+v, want %v", before, got, want)
		}
	}
}
