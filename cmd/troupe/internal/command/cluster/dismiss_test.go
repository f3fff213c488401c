package cluster

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
)

func TestDecommissionWaitsForDeletedTopicsWhileTheyMove(t *testing.T) {
	for name, test := range map[string]struct {
		at   func(seconds int64) (replicas, copied int64)
		want time.Duration
	}{
		"none":       {func(s int64) (int64, int64) { return 0, s }, 0},
		"one large":  {func(s int64) (int64, int64) { return 1 - s/600, s / 30 }, 10 * time.Minute},
		"many small": {func(s int64) (int64, int64) { return 10 - s/30, 0 }, 5 * time.Minute},
		"stuck":      {func(s int64) (int64, int64) { return 1, min(s, 120) }, 3 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := awaitDeleted(t.Context(), io.Discard, func(context.Context) (*protocol.PlanMovesResponse, error) {
				replicas, copied := test.at(int64(time.Since(start).Seconds()))
				return &protocol.PlanMovesResponse{
					Deleted: []protocol.DeletedReplicas{{Node: 1, Replicas: 7}, {Node: 2, Replicas: replicas}}, Copied: copied,
				}, nil
			}, 2)
			if got := time.Since(start).Round(5 * time.Second); err != nil || got != test.want {
				t.Errorf("%s: waited %v, want %v; error %v", name, got, test.want, err)
			}
		})
	}
}

func TestDecommissionWaitsBehindSmallMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		err := awaitDeleted(t.Context(), io.Discard, func(context.Context) (*protocol.PlanMovesResponse, error) {
			return &protocol.PlanMovesResponse{
				Deleted: []protocol.DeletedReplicas{{Node: 1, Replicas: 7}},
				Next:    make([]protocol.PlannedMove, max(0, 120-time.Since(start)/time.Second)),
			}, nil
		}, 1)
		if got := time.Since(start).Round(5 * time.Second); err != nil || got != 3*time.Minute {
			t.Errorf("waited %v, want 3m; error %v", got, err)
		}
	})
}
