package log

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

func TestRepairLosesNoTieredRecords(t *testing.T) {
	for next, want := range map[id.Offset]string{100: "entry 5 (already in the bucket)", 110: "entry 5 (offsets 100 to 109)"} {
		var report repairedLog
		hole := directory.Hole{From: 5, To: 5, Offsets: partitions.Gap{First: 90, Next: next}, Exact: true}
		report.setLoss(&directory.Loss{Holes: []directory.Hole{hole}, TierEnd: 100})
		if report.loss() != want || report.losesRecords() != (next > 100) {
			t.Errorf("got %q, want %q; loses records: %v", report.loss(), want, report.losesRecords())
		}
	}
}
