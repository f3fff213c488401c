package wal

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/wal/internal/format"
)

// The journal still has what a failed background fsync drops, so a reader must not report damage.
func TestReadAfterFailedFlushIsNotDamage(t *testing.T) {
	r := newJournalRig(t, 2, Options{})
	r.commit(0, 100)
	r.failing("-r10/", StepSyncTail, StepSync, StepCloseTail)
	r.age()
	l := r.logs[0]
	for _, s := range l.segments {
		must(t, os.Truncate(filepath.Join(l.directory, format.SegmentName(s.first)), 0))
	}
	_, err := l.ReadBatches(0, math.MaxInt64, 1<<20)
	if !errors.Is(err, partitions.ErrPoisoned) || errors.Is(err, partitions.ErrDamaged) {
		t.Errorf("got %v, want only ErrPoisoned", err)
	}
}
