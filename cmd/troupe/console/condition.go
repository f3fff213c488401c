package console

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"troupe/partitions/batch"
)

// condition is a field, an operator and a value: data that is compared, never a text that is run.
type condition struct {
	Field    string // key, value, value.user.id, header.trace, offset, partition
	Operator string
	Value    string
}

// mostConditions is how many a search may have. A record must meet all of them.
const mostConditions = 8

// operator is one way to compare, with its name for people.
type operator struct{ Name, Shown string }

var operators = []operator{
	{"is", "="}, {"not", "≠"}, {"has", "contains"}, {"lacks", "does not contain"}, {"begins", "starts with"},
	{"less", "<"}, {"more", ">"}, {"there", "exists"}, {"away", "does not exist"},
}

// check tells what is wrong with a condition; nil: nothing is.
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

// meets tells whether a record fulfils the condition. A field that a record does not have is neither less nor more than anything, nor equal to it.
func (c condition) meets(r *batch.Record) bool {
	if c.Field == "key" || c.Field == "value" { // the commonest, without a look into the text
		whole := r.Key
		if c.Field == "value" {
			whole = r.Value
		}
		return c.holds(whole, whole != nil)
	}
	root, path, _ := strings.Cut(c.Field, ".")
	if root == "header" {
		for _, h := range r.Headers {
			if h.Key == path {
				return c.holds(h.Value, true)
			}
		}
		return c.holds(nil, false)
	}
	whole := r.Value
	if root == "key" {
		whole = r.Key
	}
	if !c.possible(whole) {
		return false
	}
	found, ok := lookUp(whole, path)
	return c.holds(found, ok)
}

// possible tells whether a field of a JSON text may meet the condition. Where what is looked for does not stand in the text, the text need not be
// taken apart, which takes many times as long.
func (c condition) possible(whole []byte) bool {
	wanted := c.Value
	switch trimmed := bytes.TrimLeft(whole, " \n\t\r"); {
	case c.Operator != "is" && c.Operator != "has" && c.Operator != "begins":
		return true
	case len(trimmed) == 0 || bytes.IndexByte([]byte(`{["`), trimmed[0]) < 0 || bytes.IndexByte(whole, '\\') >= 0:
		return true // msgpack, or a text in which characters may be written in another way
	}
	if d, isNumber := parseDecimal(wanted); isNumber && c.Operator == "is" {
		if strings.Trim(wanted, "-0123456789") != "" || exponents(whole) {
			return true // 12 may stand there as 1.2e1
		}
		wanted = d.digits
	}
	return bytes.Contains(whole, []byte(wanted))
}

// exponents tells whether some number may have one: whether an e follows a digit.
func exponents(text []byte) bool {
	for i := 1; i < len(text); i++ {
		if text[i]|0x20 == 'e' && text[i-1] >= '0' && text[i-1] <= '9' {
			return true
		}
	}
	return false
}

// holds compares what was found.
func (c condition) holds(found []byte, there bool) bool {
	switch c.Operator {
	case "there":
		return there
	case "away":
		return !there
	case "not":
		return !there || !same(found, c.Value)
	case "lacks":
		return !there || !bytes.Contains(found, []byte(c.Value))
	}
	if !there {
		return false
	}
	switch c.Operator {
	case "is":
		return same(found, c.Value)
	case "has":
		return bytes.Contains(found, []byte(c.Value))
	case "begins":
		return bytes.HasPrefix(found, []byte(c.Value))
	}
	order := compare(string(found), c.Value)
	return c.Operator == "less" && order < 0 || c.Operator == "more" && order > 0
}

// same tells whether two texts are equal, or are one number written in two ways.
func same(found []byte, value string) bool {
	if string(found) == value {
		return true
	}
	if len(found) == 0 || value == "" || found[0] > '9' || value[0] > '9' {
		return false
	}
	a, isNumber := parseDecimal(string(found))
	b, too := parseDecimal(value)
	return isNumber && too && a.compare(b) == 0
}

// compare orders numbers by what they are, and other texts by their bytes.
func compare(a, b string) int {
	if x, isNumber := parseDecimal(a); isNumber {
		if y, too := parseDecimal(b); too {
			return x.compare(y)
		}
	}
	return strings.Compare(a, b)
}

// decimal is a number of any length: 0.digits times ten to the power of exponent. digits neither begins nor ends with a zero, and is "" for zero.
type decimal struct {
	negative bool
	digits   string
	exponent int64
}

// parseDecimal reads what JSON calls a number.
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
	if d.digits = strings.TrimRight(trimmed, "0"); d.digits == "" {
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
