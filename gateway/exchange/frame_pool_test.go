package exchange

import (
	"testing"

	"troupe/partitions"
)

func TestFrameCountsItsCapacity(t *testing.T) {
	b := NewBudget(256 << 10)
	for _, c := range []struct{ n, used int }{
		{MinPooledFrame - 1, 0}, {MinPooledFrame, MinPooledFrame}, {MinPooledFrame + 1, 2 * MinPooledFrame},
		{256<<10 + 1, 0}, {MaxPooledFrame + 1, 0},
	} {
		h := b.Hold()
		frame := h.Frame(c.n)
		if b.Used() != c.used || (frame == nil) != (c.used == 0) || frame != nil && len(frame) != c.n {
			t.Errorf("Frame(%d) returned %d bytes and took %d, want %d", c.n, len(frame), b.Used(), c.used)
		}
		h.RecycleFrame()
		h.RecycleFrame()
		h.Release()
	}
	first, second := b.Hold().Frame(MinPooledFrame), b.Hold().Frame(MinPooledFrame)
	if &first[0] == &second[0] {
		t.Error("two frames share a buffer")
	}
}

func TestRequestIsCopiedOnlyIfAllBatchesAre(t *testing.T) {
	local := partitions.ProduceAnswer{Taken: 1}
	for name, c := range map[string]struct {
		first partitions.ProduceAnswer
		want  bool
	}{
		"local":     {local, true},
		"forwarded": {partitions.ProduceAnswer{}, false},
		"failed":    {partitions.ProduceAnswer{Taken: 1, Err: partitions.ErrOutcomeUnknown}, false},
	} {
		got := !c.want
		g := NewGatherParts(2, func(last Part) { got = last.Copied })
		g.DonePart(AppendedPart("t", 0, c.first))
		g.DonePart(AppendedPart("t", 1, local))
		if got != c.want {
			t.Errorf("%s: Copied is %v", name, got)
		}
	}
}
