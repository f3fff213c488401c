package view

import (
	"slices"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func TestQueueThatHasNotStartedEverywhere(t *testing.T) {
	for end, want := range map[client.Offset][2]string{0: {"0", "ok"}, 40: {"at least 0", "not started"}} {
		q := &client.DescribeQueueResponse{Partitions: []client.QueuePartition{{Started: true}, {HighWatermark: end}}}
		if row := SummarizeQueue(q, ""); [2]string{row.Cells()[0], row.State} != want {
			t.Errorf("with %d records: %s waiting and %s, want %v", end, row.Cells()[0], row.State, want)
		}
	}
}

func TestQueueWithAnOfflinePartition(t *testing.T) {
	c := CountQueue([]client.QueuePartition{{Started: true, Locked: 2, Rejected: 3}, {Err: &protocol.Error{}}}, "")
	if got, want := c.Cells()[:4], []string{"at least 0", "at least 2", "at least 0", "at least 3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStoppedMemberSaysSo(t *testing.T) {
	if got := MemberName(&protocol.GroupMember{Member: "m", Instance: "i", Stopped: true}); got != "i (stopped)" {
		t.Error(got)
	}
}
