package cluster

import (
	"context"
	"io"
	"slices"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// scriptedComparer has a fully trimmed log, and returns prepared responses for the compacted data.
type scriptedComparer struct {
	responses []protocol.CompareReplicasResponse
	requested []id.Offset
}

func twoReplicas(verdict string) []protocol.ComparedReplica {
	return []protocol.ComparedReplica{{Node: 1, Verdict: "equal"}, {Node: 2, Verdict: verdict, Offset: 42, Reason: "behind"}}
}

func (*scriptedComparer) CompareLog(context.Context, string, int32, id.Index, id.Index) (*protocol.CompareReplicasResponse, error) {
	return &protocol.CompareReplicasResponse{HighWatermark: 100, CompactedEnd: 100, Replicas: twoReplicas("equal")}, nil
}

func (s *scriptedComparer) CompareCompacted(_ context.Context, _ string, _ int32, from id.Offset) (*protocol.CompareReplicasResponse, error) {
	s.requested = append(s.requested, from)
	return &s.responses[len(s.requested)-1], nil
}

func TestVerifyComparesCompactedData(t *testing.T) {
	t.Parallel()
	type responses = []protocol.CompareReplicasResponse
	equal := func(next id.Offset) protocol.CompareReplicasResponse {
		return protocol.CompareReplicasResponse{NextOffset: next, Records: 3, Replicas: twoReplicas("equal")}
	}
	pending := protocol.CompareReplicasResponse{NextOffset: 100, Pending: true, Replicas: twoReplicas("uncompared")}
	differs := protocol.CompareReplicasResponse{NextOffset: 70, Replicas: twoReplicas("differs")}
	for _, c := range []struct {
		wait      time.Duration
		responses responses
		requested []id.Offset
		finding   string
	}{
		{time.Hour, responses{equal(40), pending, equal(100)}, []id.Offset{0, 40, 40}, "equal"},
		{0, responses{pending}, []id.Offset{0}, "broker 0000000000000002 not compared: behind"},
		{0, responses{equal(40), differs}, []id.Offset{0, 40}, "differs at compacted offset 42 on broker 0000000000000002"},
	} {
		broker := &scriptedComparer{responses: c.responses}
		r := verifier{broker: broker, rate: 1, wait: c.wait, progress: cli.NewProgress(io.Discard)}
		v, err := r.verifyPartition(t.Context(), PartitionName{Topic: "t"})
		if err != nil || v.finding() != c.finding || !slices.Equal(broker.requested, c.requested) {
			t.Errorf("got %q, %v after requests for %v; want %q after %v", v.finding(), err, broker.requested, c.finding, c.requested)
		}
	}
}
