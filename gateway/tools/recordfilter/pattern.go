package recordfilter

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"regexp/syntax"
)

// pattern is a regular expression. Matching takes at most about size steps per byte.
type pattern struct {
	compiled *regexp.Regexp
	size     int
}

// patternBudget is what the patterns of one filter have used of their limits.
type patternBudget struct{ bytes, size int }

// wideRange finds what may be the end of a range of thousands of characters. To ignore case, the
// parser visits each of them, which takes milliseconds.
var wideRange = regexp.MustCompile(`-(\\x\{|[^\x00-\x{7ff}])`)

const wideRangeSize = 25

var errPatternSize = fmt.Errorf("the patterns are too costly: with repetitions written out, the limit is %d elements",
	maxPatternSize)

// compile checks each limit before the work that it bounds.
func (b *patternBudget) compile(text string) (*pattern, error) {
	if b.bytes += len(text); b.bytes > maxPatternBytes {
		return nil, fmt.Errorf("the patterns are too long: the limit is %d bytes", maxPatternBytes)
	}
	if b.size += wideRangeSize * len(wideRange.FindAllString(text, -1)); b.size > maxPatternSize {
		return nil, errPatternSize
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	p := &pattern{size: expandedSize(tree)}
	if b.size += p.size; b.size > maxPatternSize {
		return nil, errPatternSize
	}
	p.compiled, err = regexp.Compile(text)
	return p, err
}

// expandedSize counts the elements of an expression with its repetitions written out, up to just
// above the limit.
func expandedSize(tree *syntax.Regexp) int {
	if tree.Op == syntax.OpLiteral {
		return len(tree.Rune)
	}
	size := 0
	for _, sub := range tree.Sub {
		size += expandedSize(sub)
	}
	if tree.Op == syntax.OpRepeat {
		size *= max(1, tree.Min, tree.Max)
	}
	return min(size, maxPatternSize) + 1
}

// match reports whether the pattern occurs in text.
func (p *pattern) match(f *Filter, text []byte) bool {
	if prefix, _ := p.compiled.LiteralPrefix(); !bytes.Contains(text, []byte(prefix)) {
		return false
	}
	if steps := p.size * len(text); steps <= 4*pauseSteps { // most patterns need far fewer steps
		return f.spend(steps) && p.compiled.Match(text)
	}
	return p.compiled.MatchReader(&pausingReader{bytes.NewReader(text), f, p.size})
}

// pausingReader lets a filter pause or stop in the middle of a long text.
type pausingReader struct {
	text   *bytes.Reader
	filter *Filter
	steps  int // per character
}

// ReadRune implements io.RuneReader.
func (r *pausingReader) ReadRune() (rune, int, error) {
	if !r.filter.spend(r.steps) {
		return 0, 0, io.EOF
	}
	return r.text.ReadRune()
}
