package simulation

import (
	"testing"
	"time"

	"troupe/simulation/tier"
)

// TestTieredSeeds checks that seeds with tiered topics pass on both logs, and that they use the bucket.
func TestTieredSeeds(t *testing.T) {
	tier.Long(t)
	if !apart(t) {
		return
	}
	for _, realDisk := range []bool{false, true} {
		var set Set
		for seed := range uint64(3) {
			set.Add(Run(Config{
				Seed: seed, Nodes: []int{1, 3, 3}[seed], Length: 10 * time.Second, RealDisk: realDisk, Tiering: TieringAlways,
				Compaction: CompactionNever,
			}))
		}
		must(t, set.Err())
		for _, mark := range []Mark{MarkTierUploaded, MarkTierTrimmed, MarkTierRead, MarkTierSwept} {
			if set.Marks[mark] == 0 {
				t.Errorf("real disk %t: the mark %v was never reached", realDisk, mark)
			}
		}
	}
}
