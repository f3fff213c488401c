package timeline

import (
	"errors"
	"slices"
	"strings"
)

// FilterHelp describes the syntax of ParseFilter in one line, for a flag's help.
const FilterHelp = `print only events with these words: "billing commit" needs both, "election,down" either, ` +
	`and "-log" excludes`

// Filter selects events by the words in their kind, source, label and details. The zero value
// selects all. The page's table implements the same rules.
type Filter struct {
	anyOf    [][]string // an event needs all words of one alternative, if there are any
	excluded []string
}

// ParseFilter parses alternatives that are separated by commas. Each is a list of words that must
// all occur in an event. A word that starts with "-" must not occur, whichever alternative matches.
// Case is ignored, and only whole words match: "orders/1" does not select "orders/10".
func ParseFilter(text string) (Filter, error) {
	var f Filter
	for alternative := range strings.SplitSeq(strings.ToLower(text), ",") {
		var required []string
		for _, word := range strings.Fields(alternative) {
			switch rest, excluded := strings.CutPrefix(word, "-"); {
			case !excluded:
				required = append(required, word)
			case rest == "":
				return Filter{}, errors.New(`"-" must be followed by the word to exclude, as in -log`)
			default:
				f.excluded = append(f.excluded, rest)
			}
		}
		if len(required) > 0 {
			f.anyOf = append(f.anyOf, required)
		}
	}
	return f, nil
}

func (f Filter) matches(e *Event) bool {
	if len(f.anyOf) == 0 && len(f.excluded) == 0 {
		return true
	}
	text := strings.ToLower(string(e.Kind) + " " + e.Source + " " + e.What + " " + e.description())
	occurs := func(word string) bool { return containsWord(text, word) }
	lacks := func(word string) bool { return !occurs(word) }
	if slices.ContainsFunc(f.excluded, occurs) {
		return false
	}
	return len(f.anyOf) == 0 ||
		slices.ContainsFunc(f.anyOf, func(words []string) bool { return !slices.ContainsFunc(words, lacks) })
}

// names reports whether the filter selects a kind by name.
func (f Filter) names(kind Kind) bool {
	return slices.ContainsFunc(f.anyOf, func(words []string) bool { return slices.Contains(words, string(kind)) })
}

// containsWord reports whether word occurs in text without continuing a run of letters and digits.
// Both are in lower case, and word is not empty.
func containsWord(text, word string) bool {
	joins := func(i int) bool { return i > 0 && i < len(text) && alphanumeric(text[i-1]) && alphanumeric(text[i]) }
	for from := 0; ; {
		i := strings.Index(text[from:], word)
		if i < 0 {
			return false
		}
		if i += from; !joins(i) && !joins(i+len(word)) {
			return true
		}
		from = i + 1
	}
}

func alphanumeric(c byte) bool { return 'a' <= c && c <= 'z' || '0' <= c && c <= '9' }
