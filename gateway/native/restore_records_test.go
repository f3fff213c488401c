package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// A batch without a timestamp would hold back retention, as if it had been written by the restore.
func TestRestoredEmptyBatchIsOld(t *testing.T) {
	limits := exchange.Limits{}.WithDefaults()
	s := &Session{limits: limits, shared: exchange.NewShared(limits, 1)}
	req := &protocol.RestoreRecordsRequest{Next: 3, Batches: [][]byte{batch.Hole(0, 3)}}
	produces, err := s.restoredRange(req)
	if err != nil || len(produces) != 1 {
		t.Fatalf("got %d produces, error %v", len(produces), err)
	}
	if h, err := batch.Verify(produces[0].Batch); err != nil || h.MaxTimestamp != 0 {
		t.Errorf("got %+v, error %v", h, err)
	}
}
