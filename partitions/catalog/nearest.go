package catalog

// Nearest returns the first candidate with the smallest edit distance from name, or "" if there are
// none. Error messages use it to suggest a correction.
func Nearest(name string, among []string) string {
	best, bestDistance := "", int(^uint(0)>>1)
	for _, candidate := range among {
		if d := EditDistance(name, candidate); d < bestDistance {
			best, bestDistance = candidate, d
		}
	}
	return best
}

// EditDistance returns the Levenshtein distance, in bytes, between b and the first 64 bytes of a.
func EditDistance(a, b string) int {
	a = a[:min(len(a), 64)]
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}
