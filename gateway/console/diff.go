package console

import "slices"

// diffLine is a line of a diff. From and To are its numbers in the two texts, or 0.
type diffLine struct {
	Change   string // "" if the line is in both texts
	From, To int
	Text     string
	Folded   int // if above 0, the line stands for that many unchanged ones
}

// The changes. Each value is a CSS class.
const (
	lineAdded   = "added"
	lineRemoved = "removed"
)

// Limits on the search for the shortest diff.
const (
	maxDiffEdits = 1000      // its memory is quadratic in this
	maxDiffSteps = 5_000_000 // comparisons of lines
)

// diffLines returns the shortest diff of two texts. If finding it would exceed a limit, the result
// is coarse: it replaces everything between the first and the last change.
func diffLines(from, to []string) (lines []diffLine, coarse bool) {
	head, tail := 0, 0
	for head < min(len(from), len(to)) && from[head] == to[head] {
		head++
	}
	for head+tail < min(len(from), len(to)) && from[len(from)-1-tail] == to[len(to)-1-tail] {
		tail++
	}
	numbers := map[string]int{} // make each comparison take constant time
	a, b := numberLines(from[head:len(from)-tail], numbers), numberLines(to[head:len(to)-tail], numbers)
	script, ok := shortestScript(a, b)
	if !ok {
		script = slices.Concat(slices.Repeat([]string{lineRemoved}, len(a)), slices.Repeat([]string{lineAdded}, len(b)))
	}
	i, j := 0, 0
	for _, change := range slices.Concat(make([]string, head), script, make([]string, tail)) {
		l := diffLine{Change: change}
		if change != lineAdded {
			l.From, l.Text = i+1, from[i]
			i++
		}
		if change != lineRemoved {
			l.To, l.Text = j+1, to[j]
			j++
		}
		lines = append(lines, l)
	}
	return lines, !ok && len(a) > 0 && len(b) > 0
}

// numberLines gives equal lines equal numbers.
func numberLines(lines []string, numbers map[string]int) []int {
	all := make([]int, len(lines))
	for i, line := range lines {
		if numbers[line] == 0 {
			numbers[line] = len(numbers) + 1
		}
		all[i] = numbers[line]
	}
	return all
}

// shortestScript returns the change of each line of the diff, or false at a limit. It is Myers's
// greedy algorithm: reach[d][i] is the furthest position in a after d edits, of which i are
// removals.
func shortestScript(a, b []int) ([]string, bool) {
	var reach [][]int
	for d, steps := 0, 0; d <= maxDiffEdits && steps <= maxDiffSteps; d++ {
		reach = append(reach, make([]int, d+1))
		for i := 0; i <= d && steps <= maxDiffSteps; i++ {
			x, _ := lastEdit(reach, d, i)
			y := x - (2*i - d)
			for ; x < len(a) && y < len(b) && a[x] == b[y]; x, y = x+1, y+1 {
				steps++
			}
			if reach[d][i] = x; x >= len(a) && y >= len(b) {
				return traceScript(reach, d, i), true
			}
		}
	}
	return nil, false
}

// lastEdit returns the position in a just after the last edit on the best path to reach[d][i].
func lastEdit(reach [][]int, d, i int) (x int, change string) {
	switch {
	case d == 0:
		return 0, ""
	case i == 0 || i < d && reach[d-1][i-1] < reach[d-1][i]:
		return reach[d-1][i], lineAdded
	}
	return reach[d-1][i-1] + 1, lineRemoved
}

// traceScript follows the path to reach[d][i] backward.
func traceScript(reach [][]int, d, i int) (script []string) {
	for ; d >= 0; d-- {
		x, change := lastEdit(reach, d, i)
		script = append(script, make([]string, reach[d][i]-x)...)
		if d > 0 {
			script = append(script, change)
		}
		if change == lineRemoved {
			i--
		}
	}
	slices.Reverse(script)
	return script
}

// foldUnchanged replaces each run of lines that are more than context lines away from a change.
func foldUnchanged(lines []diffLine, context int) (folded []diffLine) {
	for start := 0; start < len(lines); {
		end := start
		for end < len(lines) && lines[end].Change == "" {
			end++
		}
		first, last := start, end // the lines to fold
		if start > 0 {
			first += context
		}
		if end < len(lines) {
			last -= context
		}
		if last-first > 1 {
			folded = append(append(folded, lines[start:first]...), diffLine{Folded: last - first})
			start = last
		}
		end = min(end+1, len(lines)) // with the change that ends the run
		folded, start = append(folded, lines[start:end]...), end
	}
	return folded
}
