package view

import (
	"testing"

	"troupe/gateway/client"
)

func TestQueueThatHasNotStartedEverywhere(t *testing.T) {
	for end, want := range map[client.Offset][2]string{0: {"0", "ok"}, 40: {"at least 0", "not started"}} {
		q := &client.DescribeQueueResponse{Partitions: []client.QueuePartition{{Started: true}, {HighWatermark: end}}}
		if row := SummarizeQueue(q, ""); [2]string{row.Cells()[0], row.State} != want {
			t.Errorf("with %d records: %s waiting and %s, want %v", end, row.Cells()[0], row.State, want)
		}
	}
}
