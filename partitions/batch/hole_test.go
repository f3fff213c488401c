package batch

import (
	"math"
	"testing"

	"troupe/partitions/id"
)

// TestHole checks that a batch without records is valid, and extends to the end of the hole or as
// far as a batch can.
func TestHole(t *testing.T) {
	for _, c := range []struct{ from, until, next id.Offset }{{5, 6, 6}, {5, 9, 9}, {0, 1 << 40, math.MaxInt32 + 1}} {
		h, err := Verify(Hole(c.from, c.until))
		if err != nil || h.BaseOffset != c.from || h.NextOffset() != c.next || h.Records != 0 || h.Producer != NoProducer || h.Term != -1 {
			t.Errorf("%d to %d: %+v, %v", c.from, c.until, h, err)
		}
	}
}
