package rig

import (
	"iter"
	"slices"

	"troupe/cmd/internal/stats"
)

// Rounds yields the numbers 1 to n, each with the order in which that round runs the systems. The
// order is reversed after every round, so that a drift of the machine favors none.
func Rounds[T any](n int, systems []T) iter.Seq2[int, []T] {
	return func(yield func(int, []T) bool) {
		order := slices.Clone(systems)
		for round := 1; round <= n && yield(round, order); round++ {
			slices.Reverse(order)
		}
	}
}

// MeasuredMedian returns the median of the rounds that have a value, or 0.
func MeasuredMedian[T any](rounds []T, of func(T) float64) float64 {
	var all []float64
	for _, o := range rounds {
		if v := of(o); v > 0 {
			all = append(all, v)
		}
	}
	return stats.Median(all)
}
