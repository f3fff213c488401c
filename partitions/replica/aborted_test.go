package replica

import (
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// countingStore holds files in memory, and counts the reads.
type countingStore struct {
	files map[id.Index][]byte
	reads int
}

func (s *countingStore) ReadAborted(f partitions.AbortedFile) ([]partitions.AbortedRange, error) {
	s.reads++
	return f.Parse(s.files[f.Index])
}

// store seals the recent ranges and saves them.
func (s *countingStore) store(a *partitions.AbortedRanges, index id.Index, stable id.Offset) {
	a.Seal(index, stable)
	s.files[index] = a.Files[len(a.Files)-1].AppendTo(nil)
	a.Saved(index)
}

func TestAbortedRangesStayFlat(t *testing.T) {
	t.Parallel()
	store := &countingStore{files: map[id.Index][]byte{}}
	var c partitions.Checkpoint
	for n := range id.Offset(500_000) { // each is followed by a committed transaction
		c.Aborted.Recent = append(c.Aborted.Recent, partitions.AbortedRange{Producer: 1, First: 4 * n, Last: 4*n + 1})
		if len(c.Aborted.Recent) == DefaultLimits.AbortedRanges {
			store.store(&c.Aborted, id.Index(n), 4*n+2)
		}
	}
	if size := len(c.AppendTo(nil)); size > 16<<10 {
		t.Errorf("the checkpoint has %d bytes", size)
	}
	if slices.ContainsFunc(c.Aborted.Files, func(f partitions.AbortedFile) bool { return f.Unsaved != nil }) {
		t.Error("the ranges of a saved file are still in memory")
	}
	if got, err := c.Aborted.Overlapping(store, 1000, 1010); err != nil || len(got) != 3 || store.reads != 1 {
		t.Errorf("got %v after %d reads: %v", got, store.reads, err)
	}
}
