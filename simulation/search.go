package simulation

// search is a delta-debugging search with a limit on its runs. The shrinking of seeds and that of
// scenarios share it.
type search struct {
	runs    int // never above maxRuns
	maxRuns int
	width   int // the number of candidates that can run at once; it does not affect the result
}

// cut is a candidate: the smallest failing input so far without its units in [from, below).
type cut struct{ from, below int }

func (s *search) spent() bool { return s.runs >= s.maxRuns }

// minimize removes units of an input: each half, then each quarter, and so on down to single units.
// If whole is set, it first tries all at once. count returns the current number of units. first
// adopts the first candidate that still fails and returns its index, or -1.
func (s *search) minimize(count func() int, whole bool, first func([]cut) (int, error)) (less bool, err error) {
	units := count()
	size := (units + 1) / 2
	if whole {
		size = units
	}
	for ; units > 0; size = (size + 1) / 2 {
		for at := 0; at < units && !s.spent(); {
			var cuts []cut
			for from := at; from < units && len(cuts) < s.width; from += size {
				cuts = append(cuts, cut{from, min(units, from+size)})
			}
			taken, err := first(cuts)
			if err != nil {
				return less, err
			}
			if taken < 0 {
				at += len(cuts) * size
				continue
			}
			less, units = true, count()
			at += taken * size // the following units have moved here
		}
		if size <= 1 || s.spent() {
			break
		}
	}
	return less, nil
}

// try calls run with the number of candidates that the limit still allows. run returns the index of
// the first that fails, or -1, and so does try. Later candidates do not count as runs.
func (s *search) try(candidates int, run func(count int) (int, error)) (int, error) {
	count := min(candidates, s.maxRuns-s.runs)
	if count <= 0 {
		return -1, nil
	}
	taken, err := run(count)
	if err != nil {
		return -1, err
	}
	if taken >= 0 {
		count = taken + 1
	}
	s.runs += count
	return taken, nil
}
