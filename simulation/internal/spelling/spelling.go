package spelling

import (
	"fmt"
	"strings"

	"troupe/partitions/catalog"
)

// Closest returns the name of which word is probably a misspelling, or "" if none is similar.
func Closest(word string, names []string) string {
	best, limit := "", 1
	if len(word) >= 4 {
		limit = max(2, len(word)/3)
	}
	for _, name := range names {
		if d := catalog.EditDistance(strings.ToLower(word), strings.ToLower(name)); d <= limit && len(word) > 1 {
			best, limit = name, d-1
		}
	}
	return best
}

// Error is an error that suggests the intended word, so it needs no description of the syntax.
type Error struct{ error }

// Unwrap returns the error with its suggestion.
func (e Error) Unwrap() error { return e.error }

// Suggest formats an error, and inserts the closest match between its parts if there is one.
func Suggest(unknown error, near, rest string) error {
	if near == "" {
		return fmt.Errorf("%w%s", unknown, rest)
	}
	return Error{fmt.Errorf("%w (closest match: %s)%s", unknown, near, rest)}
}
