package partitions

import "testing"

// The missing entry may be the first batch of a transaction that has only begun.
func TestScanStopsAtATransactionWithoutRecords(t *testing.T) {
	s := newTransactionScan(&Checkpoint{Index: 1, NextOffset: 94})
	s.step(Entry{Index: 2, Type: EntryBegin, Payload: Begin{ID: "t", Producer: 1, Number: 1}.AppendTo(nil)})
	s.step(Entry{Index: 4, Type: EntryEmpty})
	if s.undecided != 94 {
		t.Errorf("the first undecided offset is %d, want 94", s.undecided)
	}
}
