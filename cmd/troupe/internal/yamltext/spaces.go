package yamltext

import (
	"fmt"
	"unicode"
	"unicode/utf8"
)

// isZeroWidth reports whether r is one of the invisible characters that web pages put into text.
func isZeroWidth(r rune) bool { return r == '\u200b' || r == '\u2060' || r == '\ufeff' }

// isUnusualSpace reports whether r looks like a space or like nothing, but is text to YAML.
func isUnusualSpace(r rune) bool { return r != ' ' && unicode.Is(unicode.Zs, r) || isZeroWidth(r) }

func describeSpace(r rune) string {
	switch {
	case r == '\u00a0' || r == '\u2007' || r == '\u202f':
		return fmt.Sprintf("a no-break space (%U)", r)
	case isZeroWidth(r):
		return fmt.Sprintf("a zero-width character (%U)", r)
	}
	return fmt.Sprintf("a non-ASCII space (%U)", r)
}

// EdgeSpace describes a no-break space or a similar character at the start or the end of a value, as
// in "ends with a no-break space (U+00A0)". It returns "" if there is none.
func EdgeSpace(value string) string {
	if r, _ := utf8.DecodeRuneInString(value); isUnusualSpace(r) {
		return "starts with " + describeSpace(r)
	}
	if r, _ := utf8.DecodeLastRuneInString(value); isUnusualSpace(r) {
		return "ends with " + describeSpace(r)
	}
	return ""
}
