package simulation

import (
	"testing"

	"troupe/partitions"
)

func TestFinalReadRepeatsOnlyInconclusiveFetches(t *testing.T) {
	for name, c := range map[string]struct {
		response partitions.FetchAnswer
		repeated bool
	}{
		"slow download": {partitions.FetchAnswer{HighWatermark: 9}, true},
		"not ready":     {partitions.FetchAnswer{Err: partitions.ErrNotReady}, true},
		"records":       {partitions.FetchAnswer{HighWatermark: 9, Batches: [][]byte{nil}}, false},
		"gap":           {partitions.FetchAnswer{HighWatermark: 9, Skip: 9}, false},
		"end of log":    {partitions.FetchAnswer{HighWatermark: 5}, false},
		"out of range":  {partitions.FetchAnswer{HighWatermark: 9, Err: partitions.ErrOffsetOutOfRange}, false},
	} {
		if err := inconclusive(&c.response, 5); (err != nil) != c.repeated {
			t.Errorf("%s: got %v, want repeated = %t", name, err, c.repeated)
		}
	}
}
