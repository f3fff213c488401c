package fault

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Selection selects numbered events by name: "crash:1,lost-frame:3-5" is the first crash and three
// lost frames. The nil Selection selects everything, and an empty one nothing.
//
//	selection = "all" | "none" | item *("," item)
//	item      = name ":" first ["-" last]
type Selection map[string][]Span

// Span is an inclusive range of numbers, counted from 1. The spans of a name are sorted, and
// neither overlap nor touch.
type Span struct{ First, Last int }

// ErrSelection is wrapped by the error for an invalid selection.
var ErrSelection = errors.New("not a valid selection")

// The keywords for everything and nothing.
const (
	selectAll  = "all"
	selectNone = "none"
)

// maxNumber limits the numbers in a selection, so that they can be added without overflow.
const maxNumber = 1 << 30

// ParseSelection parses the format of String. The items may be in any order.
func ParseSelection(text string) (Selection, error) {
	switch text {
	case selectAll:
		return nil, nil
	case selectNone:
		return Selection{}, nil
	}
	s := Selection{}
	for item := range strings.SplitSeq(text, ",") {
		name, numbers, found := strings.Cut(item, ":")
		span, ok := parseSpan(numbers)
		if !found || !ok || name == "" {
			return nil, fmt.Errorf(
				"%q is %w: use NAME:NUMBER or NAME:FIRST-LAST, counting from 1, such as crash:1,lost-frame:3-5",
				item, ErrSelection)
		}
		s[name] = append(s[name], span)
	}
	for name, spans := range s { // any order: the names are independent
		s[name] = Merge(spans)
	}
	return s, nil
}

func parseSpan(text string) (Span, bool) {
	low, high, ranged := strings.Cut(text, "-")
	first, err := strconv.Atoi(low)
	last := first
	if ranged && err == nil {
		last, err = strconv.Atoi(high)
	}
	return Span{first, last}, err == nil && 1 <= first && first <= last && last <= maxNumber
}

// Merge sorts spans and merges those that overlap or touch.
func Merge(spans []Span) []Span {
	slices.SortFunc(spans, func(a, b Span) int { return a.First - b.First })
	all := spans[:1]
	for _, s := range spans[1:] {
		if end := &all[len(all)-1]; s.First <= end.Last+1 {
			end.Last = max(end.Last, s.Last)
		} else {
			all = append(all, s)
		}
	}
	return all
}

// String formats the selection, sorted by name.
func (s Selection) String() string {
	switch {
	case s == nil:
		return selectAll
	case s.Len() == 0:
		return selectNone
	}
	var items []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		for _, span := range s[name] {
			item := name + ":" + strconv.Itoa(span.First)
			if span.Last > span.First {
				item += "-" + strconv.Itoa(span.Last)
			}
			items = append(items, item)
		}
	}
	return strings.Join(items, ",")
}

// Len returns the number of selected events, or 0 for the nil Selection.
func (s Selection) Len() int {
	n := 0
	for _, spans := range s { // a sum: the order does not matter
		for _, span := range spans {
			n += span.Last - span.First + 1
		}
	}
	return n
}

// MarshalText writes the selection as String does.
func (s Selection) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (s *Selection) UnmarshalText(text []byte) (err error) {
	*s, err = ParseSelection(string(text))
	return err
}

// Part is one fault or client operation that can be disabled.
type Part struct {
	Name   string
	Number int
}

// In reports whether s selects p.
func (p Part) In(s Selection) bool {
	return s == nil ||
		slices.ContainsFunc(s[p.Name], func(span Span) bool { return span.First <= p.Number && p.Number <= span.Last })
}

// Parts iterates over the selected events, by name and then by number.
func Parts(s Selection) iter.Seq[Part] {
	return func(yield func(Part) bool) {
		for _, name := range slices.Sorted(maps.Keys(s)) {
			for _, span := range s[name] {
				for n := span.First; n <= span.Last; n++ {
					if !yield(Part{name, n}) {
						return
					}
				}
			}
		}
	}
}

// AddTo makes s select p. Its number must be higher than all others of that name.
func (p Part) AddTo(s Selection) {
	name, n := p.Name, p.Number
	spans := s[name]
	if last := len(spans) - 1; last >= 0 && spans[last].Last+1 == n {
		spans[last].Last = n
		return
	}
	s[name] = append(spans, Span{n, n})
}
