package recordfilter

import (
	"bytes"
	"fmt"
	"strings"

	"troupe/gateway/tools/jsontext"
)

// comparison tests one field.
type comparison struct {
	field    field
	operator string // as in the grammar, except that != and == become =
	literal  value
	number   decimal  // if the literal is a number
	pattern  *pattern // for matches

	// The field's last name and the wanted text occur in JSON without escapes if it matches.
	// Either may be empty.
	name, wanted []byte
}

// holds reports whether the comparison is true for the current record.
func (c *comparison) holds(f *Filter) bool {
	if c.field.nested {
		if whole := f.part(c.field.part).whole.text; !f.spend(len(whole)) || !c.mayHold(whole) {
			return false
		}
	}
	return c.holdsFor(f, f.read(&c.field)) || c.field.header && c.holdsForRepeated(f)
}

// holdsForRepeated tests the headers of the field's name after the first. For header.NAME, a match
// only causes a warning.
func (c *comparison) holdsForRepeated(f *Filter) bool {
	if !c.field.every && f.warning != "" {
		return false
	}
	seen := 0
	for _, h := range f.headers {
		if h.Key != c.field.path {
			continue
		}
		if seen++; seen == 1 || !c.holdsFor(f, headerValue(h.Value)) {
			continue
		}
		if !c.field.every {
			f.warning = fmt.Sprintf("%s compares only the first header of that name, but a record has a later one "+
				"with another result; %s compares them all", QuoteField("header."+h.Key), QuoteField("headers."+h.Key))
		}
		return c.field.every
	}
	return false
}

func (c *comparison) holdsFor(f *Filter, v value) bool {
	switch {
	case !f.spend(1+len(v.text)) || v.kind == kindMissing:
		return false
	case c.operator == "exists":
		return v.kind != kindUnset
	case v.kind == kindNull || v.kind == kindUnset:
		return c.literal.kind == kindNull
	}
	switch c.operator {
	case "=":
		return c.equals(v)
	case "contains":
		return bytes.Contains(v.text, c.literal.text)
	case "starts":
		return bytes.HasPrefix(v.text, c.literal.text)
	case "matches":
		return c.pattern.match(f, v.text)
	}
	order, ok := c.order(v)
	return ok && strings.IndexByte(c.operator, "<=>"[order+1]) >= 0
}

// equals compares a value that is not null. Only two numbers are equal with different spellings.
func (c *comparison) equals(v value) bool {
	switch {
	case v.kind == kindNumber:
		order, ok := c.order(v)
		return ok && order == 0
	case c.literal.kind == kindNull, v.kind == kindBool && c.literal.kind != kindBool:
		return false
	}
	return bytes.Equal(v.text, c.literal.text)
}

// order returns -1, 0 or 1 if v is less than, equal to or greater than the literal, and whether they
// can be ordered. Text that spells a number counts as one, because keys, headers and Protobuf's
// 64-bit integers have no other form.
func (c *comparison) order(v value) (order int, ok bool) {
	if c.literal.kind == kindNumber {
		d, ok := parseDecimal(v.text)
		return d.compare(c.number), ok
	}
	return bytes.Compare(v.text, c.literal.text), v.kind == kindText
}

// prepare sets what mayHold looks for.
func (c *comparison) prepare() {
	const invalid = "\uFFFD" // replaces invalid UTF-8 in a string
	last := c.field.path[strings.LastIndexByte(c.field.path, '.')+1:]
	if strings.Trim(last, "+-0123456789") != "" { // an index does not occur in the text
		c.name = []byte(last)
	}
	switch {
	case c.operator != "=" && c.operator != "contains" && c.operator != "starts":
	case c.literal.kind == kindNumber:
		if !bytes.ContainsAny(c.literal.text, ".eE") {
			c.wanted = c.number.digits
		}
	case !bytes.ContainsAny(c.literal.text, invalid):
		c.wanted = c.literal.text
	}
}

// mayHold rules out most keys and values without the much slower parsing.
func (c *comparison) mayHold(whole []byte) bool {
	if jsontext.StartsMsgpackContainer(whole) || bytes.IndexByte(whole, '\\') >= 0 {
		return true
	}
	return (bytes.Contains(whole, c.wanted) || c.literal.kind == kindNumber && hasExponent(whole)) &&
		bytes.Contains(whole, c.name)
}

// hasExponent reports whether text may contain a number such as 1.2e1: an e after a digit.
func hasExponent(text []byte) bool {
	for i := 1; i < len(text); i++ {
		if text[i]|0x20 == 'e' && isDigit(text[i-1]) {
			return true
		}
	}
	return false
}
