package groups

import (
	"fmt"
	"regexp/syntax"
)

// Limits of a regular expression from a client. Its length alone does not bound its memory:
// `(?:abc){1000}` compiles to 3,000 instructions, and `\pL` to over a thousand range bounds.
const (
	maxPatternBytes  = 4 << 10
	maxCompiledBytes = 1 << 20
	instructionBytes = 128     // in the program, and in the state of a match
	parserOverhead   = 8 << 10 // for each byte of a pattern; `\pL` takes the most
)

// CheckPattern returns an error if a regular expression is invalid, or would take too much memory
// to compile. The error wraps ErrInvalidRequest.
func CheckPattern(pattern string) error {
	if len(pattern) > maxPatternBytes {
		return fmt.Errorf("the pattern has %d bytes: must be at most %d: %w", len(pattern), maxPatternBytes, ErrInvalidRequest)
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return fmt.Errorf("invalid pattern: %v: %w", err, ErrInvalidRequest)
	}
	if compiledBytes(tree) > maxCompiledBytes {
		return fmt.Errorf("the pattern is too complex: use fewer counted repetitions or Unicode classes: %w",
			ErrInvalidRequest)
	}
	return nil
}

// PatternMemory returns an upper bound of the bytes that it takes to check and compile a pattern.
func PatternMemory(pattern string) int {
	if pattern == "" || len(pattern) > maxPatternBytes {
		return 0
	}
	return len(pattern)*parserOverhead + 4*maxCompiledBytes
}

// compiledBytes estimates the size of an expression's program. The parser limits nested repetitions
// to a product of 1,000, so the result cannot overflow.
func compiledBytes(re *syntax.Regexp) int64 {
	n := int64(instructionBytes)
	switch re.Op {
	case syntax.OpLiteral:
		return n * int64(len(re.Rune))
	case syntax.OpCharClass:
		return n + 4*int64(len(re.Rune))
	}
	for _, sub := range re.Sub {
		n += compiledBytes(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= int64(max(re.Min, re.Max, 1))
	}
	return n
}
