package replica

import (
	"testing"

	"troupe/partitions"
)

// The missing entry may be the first batch of a transaction that has only begun.
func TestScanStopsAtATransactionWithoutRecords(t *testing.T) {
	s := newTransactionScan(&partitions.Checkpoint{Index: 1, NextOffset: 94})
	s.step(partitions.Entry{Index: 2, Type: partitions.EntryBegin, Payload: partitions.Begin{ID: "t", Producer: 1, Number: 1}.AppendTo(nil)})
	s.step(partitions.Entry{Index: 4, Type: partitions.EntryEmpty})
	if s.undecided != 94 {
		t.Errorf("the first undecided offset is %d, want 94", s.undecided)
	}
}
