package console

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"troupe/partitions/batch"
)

// condition is a search filter: a field, an operator and a value. It is only compared, never
// executed.
type condition struct {
	Field    string // key, value, value.user.id, header.trace, offset, partition
	Operator string
	Value    string
}

// maxConditions limits the conditions of a search. A record must match all of them.
const maxConditions = 8

// operator is a comparison, with its name in URLs and its label.
type operator struct{ Name, Shown string }

var operators = []operator{
	{"is", "="}, {"not", "≠"}, {"has", "contains"}, {"lacks", "does not contain"}, {"begins", "starts with"},
	{"less", "<"}, {"more", ">"}, {"there", "exists"}, {"away", "does not exist"},
}

// check returns an error if the condition is invalid.
func (c condition) check() error {
	root, _, _ := strings.Cut(c.Field, ".")
	if root != "key" && root != "value" && root != "header" {
		return &formError{"invalid filter field " + strconv.Quote(oneLine(c.Field, 40)) +
			": must be key, value, key.NAME, value.NAME or header.NAME"}
	}
	if root == "header" && c.Field == root {
		return &formError{"the header name is missing from the filter: use header.NAME"}
	}
	for _, o := range operators {
		if o.Name == c.Operator {
			return nil
		}
	}
	return &formError{"invalid filter operator: choose one from the list"}
}

// matches reports whether a record matches the condition. A missing field is not less than, greater
// than or equal to anything.
func (c condition) matches(r *batch.Record) bool {
	if c.Field == "key" || c.Field == "value" { // the common case needs no parsing
		whole := r.Key
		if c.Field == "value" {
			whole = r.Value
		}
		return c.test(whole, whole != nil)
	}
	root, path, _ := strings.Cut(c.Field, ".")
	if root == "header" {
		for _, h := range r.Headers {
			if h.Key == path {
				return c.test(h.Value, true)
			}
		}
		return c.test(nil, false)
	}
	whole := r.Value
	if root == "key" {
		whole = r.Key
	}
	if !c.mayMatch(whole) {
		return false
	}
	found, ok := lookupField(whole, path)
	return c.test(found, ok)
}

// mayMatch reports whether a field of a JSON text can match the condition. If the wanted value does
// not occur in the text, the much slower parsing is skipped.
func (c condition) mayMatch(whole []byte) bool {
	wanted := c.Value
	switch trimmed := bytes.TrimLeft(whole, " \n\t\r"); {
	case c.Operator != "is" && c.Operator != "has" && c.Operator != "begins":
		return true
	case len(trimmed) == 0 || bytes.IndexByte([]byte(`{["`), trimmed[0]) < 0 || bytes.IndexByte(whole, '\\') >= 0:
		return true // msgpack, or JSON with escape sequences
	}
	if d, isNumber := parseDecimal(wanted); isNumber && c.Operator == "is" {
		if strings.Trim(wanted, "-0123456789") != "" || hasExponent(whole) {
			return true // 12 may be written as 1.2e1
		}
		wanted = d.digits
	}
	return bytes.Contains(whole, []byte(wanted))
}

// hasExponent reports whether text may contain a number with an exponent: an e after a digit.
func hasExponent(text []byte) bool {
	for i := 1; i < len(text); i++ {
		if text[i]|0x20 == 'e' && text[i-1] >= '0' && text[i-1] <= '9' {
			return true
		}
	}
	return false
}

// test applies the operator to a field's value.
func (c condition) test(found []byte, exists bool) bool {
	switch c.Operator {
	case "there":
		return exists
	case "away":
		return !exists
	case "not":
		return !exists || !equalValues(found, c.Value)
	case "lacks":
		return !exists || !bytes.Contains(found, []byte(c.Value))
	}
	if !exists {
		return false
	}
	switch c.Operator {
	case "is":
		return equalValues(found, c.Value)
	case "has":
		return bytes.Contains(found, []byte(c.Value))
	case "begins":
		return bytes.HasPrefix(found, []byte(c.Value))
	}
	order := compare(string(found), c.Value)
	return c.Operator == "less" && order < 0 || c.Operator == "more" && order > 0
}

// equalValues reports whether two texts are equal or represent the same number.
func equalValues(found []byte, value string) bool {
	if string(found) == value {
		return true
	}
	if len(found) == 0 || value == "" || found[0] > '9' || value[0] > '9' {
		return false
	}
	a, isNumber := parseDecimal(string(found))
	b, bIsNumber := parseDecimal(value)
	return isNumber && bIsNumber && a.compare(b) == 0
}

// compare compares two numbers by value, and any other texts bytewise.
func compare(a, b string) int {
	if x, isNumber := parseDecimal(a); isNumber {
		if y, bIsNumber := parseDecimal(b); bIsNumber {
			return x.compare(y)
		}
	}
	return strings.Compare(a, b)
}

// decimal is a number of any length: 0.digits times ten to the power of exponent. digits has no
// leading or trailing zero, and is "" for zero.
type decimal struct {
	negative bool
	digits   string
	exponent int64
}

// parseDecimal parses a JSON number.
func parseDecimal(text string) (d decimal, ok bool) {
	rest, negative := strings.CutPrefix(text, "-")
	mantissa, power, _ := strings.Cut(strings.ToLower(rest), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := whole + fraction
	if whole == "" || strings.Trim(digits, "0123456789") != "" {
		return d, false
	}
	if power != "" {
		var err error
		if d.exponent, err = strconv.ParseInt(power, 10, 32); err != nil {
			return d, false
		}
	}
	trimmed := strings.TrimLeft(digits, "0")
	d.exponent += int64(len(whole) - (len(digits) - len(trimmed)))
	d.digits = strings.TrimRight(trimmed, "0")
	if d.digits == "" {
		return decimal{}, true
	}
	d.negative = negative
	return d, true
}

func (d decimal) compare(other decimal) int {
	if d.sign() != other.sign() {
		return cmp.Compare(d.sign(), other.sign())
	}
	return d.sign() * cmp.Or(cmp.Compare(d.exponent, other.exponent), strings.Compare(d.digits, other.digits))
}

func (d decimal) sign() int {
	switch {
	case d.digits == "":
		return 0
	case d.negative:
		return -1
	}
	return 1
}
