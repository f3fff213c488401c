package actors

import (
	"testing"

	"troupe/partitions/catalog"
	"troupe/wal"
)

var (
	_ DeferringLog = (*wal.Log)(nil)
)

func TestDiskFormatsUseTheCatalogsLevels(t *testing.T) {
	if wal.SteadyStateLevel != catalog.SteadyState {
		t.Errorf("wal stores terms from level %d, want %d", wal.SteadyStateLevel, catalog.SteadyState)
	}
	if wal.RegisterFloorLevel != catalog.BoundedHistory {
		t.Errorf("wal compacts the register from level %d, want %d", wal.RegisterFloorLevel, catalog.BoundedHistory)
	}
	if wal.JournalLevel != catalog.Journal || wal.IndexLevel != catalog.SegmentIndexes {
		t.Errorf("wal has levels %d and %d, the catalog %d and %d",
			wal.JournalLevel, wal.IndexLevel, catalog.Journal, catalog.SegmentIndexes)
	}
}
