package experiment

// interleave measures two sides in each round, alternating which goes first. Negative rounds are
// warm-ups.
func interleave(warmups, rounds int, measure func(round, which int) error) error {
	for round := -warmups; round < rounds; round++ {
		for i := range 2 {
			if err := measure(round, (i+round+warmups)%2); err != nil {
				return err
			}
		}
	}
	return nil
}

// ratios divides two series round by round. A divisor is at least floor.
func ratios(of, to []float64, floor float64) []float64 {
	all := make([]float64, len(of))
	for i := range all {
		all[i] = of[i] / max(to[i], floor)
	}
	return all
}
