package cli

import (
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// AppendEscaped appends text, with escapes for the control characters and invalid bytes that a terminal
// might obey. It keeps tabs and line breaks. Valid JSON keeps its meaning.
func AppendEscaped(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		switch {
		case r == '\t', r == '\n', r == '\r' && len(text) > 1 && text[1] == '\n':
			dst = append(dst, text[0])
		case r < ' ', r == utf8.RuneError && size == 1:
			dst = fmt.Appendf(dst, `\x%02x`, text[0])
		case unicode.IsControl(r):
			dst = fmt.Appendf(dst, `\u%04x`, r)
		default:
			dst = append(dst, text[:size]...)
		}
		text = text[size:]
	}
	return dst
}

// Escaping returns a writer that applies AppendEscaped to each write, which must hold whole characters.
func Escaping(w io.Writer) io.Writer {
	return rewriter{w, func(text string) string { return string(AppendEscaped(nil, []byte(text))) }}
}
