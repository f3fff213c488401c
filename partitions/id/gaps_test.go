package id

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestGapsAgreeWithABitmap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var gaps Gaps
		var skipped [70]bool
		for range 10 {
			first := Offset(random.IntN(64))
			gap := Gap{first, first + Offset(random.IntN(6))}
			before, saved := gaps, slices.Clone(gaps)
			gaps = gaps.With(gap)
			if !gaps.Valid() || !slices.Equal(before, saved) {
				t.Fatalf("adding %v to %v gives %v, and leaves %v", gap, saved, gaps, before)
			}
			for at := gap.First; at < gap.Next; at++ {
				skipped[at] = true
			}
		}
		start, end, want := Offset(random.IntN(70)), Offset(random.IntN(70)), int64(0)
		for at := start; at < end; at++ {
			if !skipped[at] {
				want++
			}
		}
		if got := gaps.From(start).Count(start, end); got != want {
			t.Fatalf("%v: Count(%d, %d) = %d, want %d", gaps, start, end, got, want)
		}
	}
}

func TestGapsKeepTheLargest(t *testing.T) {
	large := Gap{1, 1000}
	gaps := Gaps{large}
	for i := range Offset(3 * MaxGaps) {
		gaps = gaps.With(Gap{2000 + 2*i, 2001 + 2*i})
	}
	if len(gaps) != MaxGaps || gaps[0] != large {
		t.Errorf("got %v", gaps)
	}
}

func TestCountOmitsUnlistedRecoveries(t *testing.T) {
	if got := (Gaps{{5, 8}}).Count(2, 2*RecoveryGap+10); got != 5 {
		t.Errorf("got %d, want 5", got)
	}
}
