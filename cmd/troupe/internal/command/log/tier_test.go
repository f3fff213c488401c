package log

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

func TestRepairLosesNoTieredRecords(t *testing.T) {
	for next, want := range map[id.Offset]string{100: "entry 5 (already in the bucket)", 110: "entry 5 (offsets 100 to 109)"} {
		var report repairedLog
		hole := wal.Hole{From: 5, To: 5, Offsets: partitions.Gap{First: 90, Next: next}, Exact: true}
		report.setLoss(&wal.Loss{Holes: []wal.Hole{hole}, TierEnd: 100})
		if report.loss() != want || report.losesRecords() != (next > 100) {
			t.Errorf("got %q, want %q; loses records: %v", report.loss(), want, report.losesRecords())
		}
	}
}
