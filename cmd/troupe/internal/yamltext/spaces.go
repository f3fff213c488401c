package yamltext

import (
	"bytes"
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

// BlameSpace finds the first line with a no-break space or a similar character that makes parse
// fail, and returns it with an explanation. It returns 0 if there is none, for example because all
// such characters are in comments.
func BlameSpace(text []byte, parse func([]byte) error) (line int, cause string) {
	if !utf8.Valid(text) {
		return 0, ""
	}
	original := errorText(parse(text))
	lines := bytes.SplitAfter(text, []byte("\n"))
	for i := range lines {
		at := bytes.IndexFunc(lines[i], isUnusualSpace)
		if at < 0 {
			continue
		}
		r, _ := utf8.DecodeRune(lines[i][at:])
		lines[i] = bytes.Map(plainSpace, lines[i])
		if errorText(parse(bytes.Join(lines, nil))) != original {
			fix := "replace it with an ordinary space"
			if isZeroWidth(r) {
				fix = "delete it"
			}
			return i + 1, fmt.Sprintf("the line contains %s, which YAML reads as text; %s", describeSpace(r), fix)
		}
	}
	return 0, ""
}

func plainSpace(r rune) rune {
	switch {
	case isZeroWidth(r):
		return -1
	case isUnusualSpace(r):
		return ' '
	}
	return r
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
