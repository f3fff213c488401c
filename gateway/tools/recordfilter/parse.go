package recordfilter

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/gateway/tools/schemaclient"
)

// Limits of a filter.
const (
	maxBytes        = 64 << 10
	maxComparisons  = 64
	maxNesting      = 32 // of parentheses and not
	maxPathNames    = 32
	maxPatternBytes = 1024 // of all patterns together
	maxPatternSize  = 500  // likewise; see expandedSize
)

// An Error says why a filter is refused.
type Error struct {
	Column int // in characters, from 1
	Reason string
}

// Error returns the column and the reason.
func (e *Error) Error() string { return fmt.Sprintf("column %d: %s", e.Column, e.Reason) }

// Parse parses a filter. Its error is an *Error.
//
//	filter      = conjunction { "or" conjunction }
//	conjunction = term { "and" term }
//	term        = "not" term | "(" filter ")" | field "exists" | field operator literal
//	operator    = "=" | "==" | "!=" | "<" | "<=" | ">" | ">=" | "contains" | "starts" "with" | "matches"
func Parse(text string) (*Filter, error) {
	if len(text) > maxBytes {
		return nil, &Error{1, fmt.Sprintf("the filter is too long: the limit is %d bytes", maxBytes)}
	}
	p := &parser{text: text, rest: text}
	p.advance()
	root := p.filter(0)
	if p.token != (token{}) {
		p.expected(`"and" or "or" (text with spaces or symbols needs quotes)`)
	}
	if p.err != nil {
		return nil, p.err
	}
	return &Filter{text: text, root: root, key: p.key}, nil
}

// parser keeps its first error, and from then on is at the end of the text.
type parser struct {
	text  string
	token token
	start int    // of token in text
	rest  string // after token
	err   *Error

	comparisons int
	patterns    patternBudget
	// key is required by the comparisons so far. A disjunction or negation restores the value from before it.
	key []byte
}

func (p *parser) advance() {
	rest := strings.TrimLeft(p.rest, spaces)
	p.start = len(p.text) - len(rest)
	var err error
	if p.token, p.rest, err = cutToken(rest); err != nil {
		p.failf("%v", err)
	}
}

// accept skips a keyword or symbol, and reports whether it was there.
func (p *parser) accept(text string) bool {
	found := p.token.is(text)
	if found {
		p.advance()
	}
	return found
}

func (p *parser) failf(format string, args ...any) {
	if p.err == nil {
		p.err = &Error{1 + utf8.RuneCountInString(p.text[:p.start]), fmt.Sprintf(format, args...)}
	}
	p.token, p.rest = token{}, ""
}

func (p *parser) expected(what string) {
	if p.token == (token{}) {
		p.failf("expected %s, but the filter ends", what)
	} else {
		p.failf("expected %s, but found %.40q", what, p.token.text)
	}
}

func (p *parser) filter(depth int) predicate {
	outer := p.key
	result := p.conjunction(depth)
	for p.accept("or") {
		result = or(result, p.conjunction(depth))
		p.key = outer
	}
	return result
}

func (p *parser) conjunction(depth int) predicate {
	result := p.term(depth)
	for p.accept("and") {
		result = and(result, p.term(depth))
	}
	return result
}

func (p *parser) term(depth int) predicate {
	switch {
	case depth > maxNesting:
		p.failf("the filter is nested too deeply: the limit is %d levels", maxNesting)
		return nil
	case p.accept("not"):
		outer := p.key
		negated := not(p.term(depth + 1))
		p.key = outer
		return negated
	case p.accept("("):
		inner := p.filter(depth + 1)
		if !p.accept(")") {
			p.expected(`"and", "or" or ")"`)
		}
		return inner
	}
	return p.comparison()
}

var operators = []string{"=", "==", "!=", "<", "<=", ">", ">=", "contains", "starts", "matches", "exists"}

func (p *parser) comparison() predicate {
	if p.comparisons++; p.comparisons > maxComparisons {
		p.failf("the filter has too many comparisons: the limit is %d", maxComparisons)
	}
	c := &comparison{field: p.field()}
	at := slices.IndexFunc(operators, p.token.is)
	if at < 0 {
		p.expected("=, !=, <, <=, >, >=, contains, starts with, matches or exists")
		return nil
	}
	p.advance()
	switch c.operator = operators[at]; c.operator {
	case "==", "!=":
		c.operator = "="
	case "starts":
		if !p.accept("with") {
			p.expected(`"with"`)
		}
	}
	if c.operator != "exists" {
		p.literal(c)
	}
	c.prepare()
	if operators[at] == "!=" {
		return not(c.holds)
	}
	if c.operator == "=" && c.field == (field{part: schemaclient.Key}) && c.literal.kind != kindNull && len(c.literal.text) > 0 {
		p.key = c.literal.text
	}
	return c.holds
}

func (p *parser) field() field {
	f, ok := parseField(p.token.text)
	switch {
	case !ok:
		p.expected("key, value, key.NAME, value.NAME or header.NAME")
	case f.nested && strings.Count(f.path, ".") >= maxPathNames:
		p.failf("the path is too long: the limit is %d names", maxPathNames)
	}
	if p.advance(); p.token.is("[") {
		p.failf("a path has no brackets: write it as in value.items.0.price")
	}
	return f
}

func parseField(text string) (f field, ok bool) {
	root, path, hasPath := strings.Cut(text, ".")
	switch root {
	case "key":
		return field{part: schemaclient.Key, nested: hasPath, path: path}, true
	case "value":
		return field{part: schemaclient.Value, nested: hasPath, path: path}, true
	case "headers":
		return field{header: true, every: true, path: path}, hasPath
	}
	return field{header: true, path: path}, root == "header" && hasPath
}

// relativeTime matches words such as -1h and now-7d, which would be ordered as text.
var relativeTime = regexp.MustCompile(`^(now)?[-−+]([\d.]+(ms|[smhdw]))+$`)

// literal parses the right side of c. Only = can get a literal that is null or a boolean.
func (p *parser) literal(c *comparison) {
	t := p.token
	c.literal = value{kindText, []byte(t.text)}
	number, isNumber := parseDecimal(c.literal.text)
	other, isField := parseField(t.text)
	switch {
	case !t.word || t.is("and") || t.is("or") || t.is("not"):
		p.expected("a number, true, false, null or text in quotes")
	case isField && !t.quoted && !other.every: // earlier releases read headers.NAME as text
		p.failf("two fields cannot be compared; if %.40q is text, put it in quotes", t.text)
	case c.operator == "matches":
		var err error
		if c.pattern, err = p.patterns.compile(t.text); err != nil {
			p.failf("%v", err)
		}
	case t.quoted || c.operator == "contains" || c.operator == "starts":
	case isNumber:
		c.literal.kind, c.number = kindNumber, number
	case c.operator != "=" && relativeTime.MatchString(t.text):
		p.failf(`a filter has no relative times such as %.40s: write the time as the field has it, such as `+
			`"2015-05-17T10:05", or put text in quotes`, t.text)
	case !t.is("null") && !t.is("true") && !t.is("false"):
	case c.operator != "=":
		p.failf("%s is neither less nor greater than anything: use = or !=", t.text)
	case t.text != strings.ToLower(t.text):
		p.failf("write %s in lower case, or in quotes if it is text", t.text)
	case t.is("null"):
		c.literal.kind = kindNull
	default:
		c.literal.kind = kindBool
	}
	p.advance()
}
