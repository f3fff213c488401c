package simulation

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestTieredSeeds checks that seeds with tiered topics pass on both logs, and that they use the bucket.
func TestTieredSeeds(t *testing.T) {
	testenv.Long(t)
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

func TestOnlyLostEntriesOfATieredTopicExcuseAnOutdatedCluster(t *testing.T) {
	for _, c := range []struct{ undetectable, tiered bool }{{true, true}, {true, false}, {false, true}} {
		w := newCheckerFixture().world
		w.store, w.damageMap = &objectStore{}, newDamageMap(w)
		w.damageMap.markDamaged(somewhere, 1).undetectable = c.undetectable
		w.tiering.catalog = &catalog.State{}
		w.tiering.catalog.Ownership.Outdated = true
		if c.tiered {
			w.tiering.catalog.Purging = []catalog.Purge{{Topic: somewhere.Topic}}
		}
		if why := w.tiering.whyUnfinished(); (why == "") != (c.undetectable && c.tiered) {
			t.Errorf("%+v: got %q", c, why)
		}
	}
}

// A leader may apply a new log start and reject a fetch in one turn, before the history has the entry.
func TestOutOfRangeIsCheckedAgainstTheLogStartAfterTheStep(t *testing.T) {
	for committed, wrong := range map[id.Offset]bool{0: true, 23: true, 24: false} {
		w := newCheckerFixture().world
		w.options.Tiering.SegmentBytes = 4096
		h := &keyedHistory{tier: tierHistory{commits: make([]tierCommit, 1)}}
		h.tier.commits[0].End, w.compaction.histories[somewhere] = 60, h

		claimed := partitions.Bounds{LogStart: 24, HighWatermark: 100}
		w.tiering.checkFetch(somewhere, 23, new(claimed.FetchAnswer(0, claimed.OutOfRange(23))))
		h.start = committed
		w.tiering.afterStep()
		if (w.broken != nil) != wrong {
			t.Errorf("offset 23 was rejected, and the log starts at %d: got the violation %v", committed, w.broken)
		}
	}
}
