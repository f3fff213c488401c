package simulation

import (
	"slices"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestWritesResume is the short form of `troupe-sim --study failover`. Time is virtual, so the
// limits can be enforced.
func TestWritesResume(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	seeds := uint64(24)
	if testenv.Reduced() {
		seeds = 4
	}
	for _, ending := range Endings() {
		t.Run(ending.String(), func(t *testing.T) {
			var delays []time.Duration
			for seed := range seeds {
				r := RecordFailOver(seed, 3, ending, nil)
				if r.Violation != nil {
					t.Fatalf("seed %d: %v", seed, r.Violation)
				}
				delays = append(delays, r.Delay)
			}
			slices.Sort(delays)
			median, longest := delays[(len(delays)-1)/2], delays[len(delays)-1]
			t.Logf("median %v, longest %v", median, longest)
			bar := ending.Bar()
			if median > bar.Median || longest > bar.Most {
				t.Errorf("writes resume after %v at the median, %v at most; the bars are %v and %v", median, longest, bar.Median, bar.Most)
			}
		})
	}
}
