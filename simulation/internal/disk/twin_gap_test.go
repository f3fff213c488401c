package disk

import (
	"math/rand/v2"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestTwinChecksOffsetsAroundAGap(t *testing.T) {
	for _, c := range []struct {
		first, base id.Offset // of a gap that ends at 5, and of the next batch
		violates    bool
	}{{0, 5, false}, {0, 0, true}, {0, 6, true}, {1, 5, true}} {
		w, random := newRig(4096), rand.New(rand.NewPCG(1, 1))
		twin := &Twin{disk: w.boot(t, random, 0, 0)}
		records, _ := testBatch(t, random, c.base, 1)
		gap := partitions.Gap{First: c.first, Next: 5}.AppendTo(nil)
		twin.note(&twinSegment{}, 0, 0, &partitions.Entry{Type: partitions.EntryGap, Payload: gap})
		twin.note(&twinSegment{}, 0, 0, &partitions.Entry{Type: partitions.EntryBatch, Payload: records})
		if (w.broken != nil) != c.violates {
			t.Errorf("%+v: violation reported: %t", c, w.broken != nil)
		}
	}
}
