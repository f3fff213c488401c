package console

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"troupe/gateway/tools/recordfilter"
)

// condition is a row of the search form: a field, an operator and a value.
type condition struct {
	Field    string // such as key, value.user.id or header.trace
	Operator string
	Value    string
}

// blankCondition is the row that the form offers for another filter.
var blankCondition = condition{Field: "value", Operator: "is"}

// Blank reports whether the row is no filter yet.
func (c condition) Blank() bool { return c == blankCondition }

// caveat returns what may be unintended about the condition's value, or "".
func (c condition) caveat() string {
	switch {
	case c.Operator == "there" || c.Operator == "away":
		if c.Value != "" {
			return "tests only whether its field exists, and ignores its value."
		}
	case c.Value == "":
		return "compares with empty text. To remove it, clear its field too."
	case c.Value != strings.TrimSpace(c.Value):
		return "has a value that begins or ends with a space, which must match too."
	}
	return ""
}

// maxConditions limits the conditions of a search. A record must match all of them.
const maxConditions = 8

// operator is a comparison, with its name in URLs, its label, and its form in a filter.
type operator struct{ Name, Shown, format string }

var operators = []operator{
	{"is", "=", "%s = %s"},
	{"not", "≠", "%s != %s"},
	{"has", "contains", "%s contains %s"},
	{"lacks", "does not contain", "not %s contains %s"},
	{"begins", "starts with", "%s starts with %s"},
	{"matches", "matches pattern", "%s matches %s"},
	{"less", "<", "%s < %s"},
	{"max", "≤", "%s <= %s"},
	{"more", ">", "%s > %s"},
	{"min", "≥", "%s >= %s"},
	{"there", "exists", "%[1]s exists"},
	{"away", "does not exist", "not %[1]s exists"},
}

// readConditions reads the repeated query parameters field, is and what. It skips the form's blank
// row, and rows whose field and value were both cleared.
func readConditions(query url.Values) []condition {
	var all []condition
	fields, compared, values := query["field"], query["is"], query["what"]
	for i := range min(len(fields), len(compared), len(values)) {
		c := condition{strings.TrimSpace(fields[i]), compared[i], values[i]}
		if c != blankCondition && c.Field+c.Value != "" {
			all = append(all, c)
		}
	}
	return all
}

// year matches the numbers that may also be the start of a date.
var year = regexp.MustCompile(`^(19|20)\d\d$`)

// term returns the condition as a part of a filter. The form has no quotes, so a value stands for
// every type that it can spell.
func (c condition) term() (string, error) {
	at := slices.IndexFunc(operators, func(o operator) bool { return o.Name == c.Operator })
	if at < 0 {
		return "", &formError{"invalid filter operator: choose one from the list"}
	}
	if c.Field == "" {
		return "", &formError{"a filter has no field: enter one, or clear its value too"}
	}
	field, literal := recordfilter.QuoteField(c.Field), recordfilter.Quote(c.Value)
	equality := c.Operator == "is" || c.Operator == "not"
	switch {
	case c.Value == "null" && c.Operator == "is":
		return fmt.Sprintf(`(%s = null or %[1]s = "null")`, field), nil
	case c.Value == "null" && c.Operator == "not":
		return fmt.Sprintf(`%s != null and %[1]s != "null"`, field), nil
	case year.MatchString(c.Value) && slices.Contains([]string{"less", "max", "more", "min"}, c.Operator):
		format := operators[at].format
		return fmt.Sprintf(`(%s or %s matches "^\d{4}[-/]" and %s)`,
			fmt.Sprintf(format, field, c.Value), field, fmt.Sprintf(format, field, literal)), nil
	case recordfilter.IsNumber(c.Value), equality && (c.Value == "true" || c.Value == "false"):
		literal = c.Value
	}
	return fmt.Sprintf(operators[at].format, field, literal), nil
}

// buildFilter returns the filter that requires all conditions and the expression, or nil if there
// are none. A search runs the very text that its CLI equivalent shows.
func buildFilter(conditions []condition, expression string) (*recordfilter.Filter, error) {
	if len(conditions) > maxConditions {
		return nil, &formError{fmt.Sprintf("too many filters: the limit is %d", maxConditions)}
	}
	var terms []string
	for _, c := range conditions {
		term, err := c.term()
		if err != nil {
			return nil, err
		}
		terms = append(terms, term)
	}
	if expression != "" {
		f, err := recordfilter.Parse(expression)
		if err != nil {
			return nil, &formError{"invalid expression: " + err.Error()}
		}
		if len(terms) == 0 {
			return f, nil
		}
		terms = append(terms, "("+expression+")")
	}
	if len(terms) == 0 {
		return nil, nil
	}
	f, err := recordfilter.Parse(strings.Join(terms, " and "))
	if e, ok := errors.AsType[*recordfilter.Error](err); ok {
		err = &formError{"invalid filter: " + e.Reason} // the form does not show this text, so omit the column
	}
	return f, err
}
