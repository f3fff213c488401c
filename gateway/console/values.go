package console

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"

	"troupe/gateway/tools/jsontext"
)

// kind is the detected format of a key or value.
type kind string

// The kinds. Each value is the label that pages show.
const (
	absent  kind = "null"
	empty   kind = "empty"
	text    kind = "text"
	asJSON  kind = "JSON"
	packed  kind = "msgpack"
	unknown kind = "bytes"
)

// decoded is a key or value as text. Numbers keep every digit; they are never parsed as floats.
type decoded struct {
	Kind kind
	Text string // JSON, for msgpack too; hexadecimal digits for bytes
}

// decode detects the format of b. A complete msgpack map or array takes precedence over UTF-8 text.
// Plain text and bytes end soon after the limit bytes that are shown, or the first line.
func decode(b []byte, limit int) decoded {
	shown := max(limit, utf8.UTFMax*lineCharacters) + 2*utf8.UTFMax
	switch {
	case b == nil:
		return decoded{absent, ""}
	case len(b) == 0:
		return decoded{empty, ""}
	case jsontext.Structured(b):
		return decoded{asJSON, string(b)}
	}
	if jsontext.StartsMsgpackContainer(b) {
		if text, ok := jsontext.FromMsgpack(b); ok {
			return decoded{packed, string(text)}
		}
	}
	if readable(b) {
		blank := len(b) - len(bytes.TrimLeftFunc(b, unicode.IsSpace))
		return decoded{text, string(b[:min(len(b), blank+shown)])}
	}
	if text, ok := jsontext.FromMsgpack(b); ok && len(b) > 1 {
		return decoded{packed, string(text)}
	}
	return decoded{unknown, hex.EncodeToString(b[:min(len(b), shown)])}
}

// readable reports whether b is valid UTF-8 in which at most one byte in eight is a control
// character.
func readable(b []byte) bool {
	if !utf8.Valid(b) {
		return false
	}
	odd := 0
	for _, c := range b {
		if c < ' ' && c != '\n' && c != '\t' && c != '\r' && c != 0x1b {
			odd++
		}
	}
	return odd*8 <= len(b)
}

// pretty returns up to limit bytes of the text, with JSON indented, and whether there is more.
func (d decoded) pretty(limit int) (text string, cut bool) {
	text = d.Text
	if d.Kind == asJSON || d.Kind == packed {
		text = indent(text, limit)
	}
	if len(text) <= limit {
		return text, false
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit], true
}

// indent formats valid JSON as json.Indent does, but stops once the result exceeds limit: deeply
// nested values grow hundreds of times. Numbers and strings stay unchanged.
func indent(text string, limit int) string {
	var b strings.Builder
	depth, previous := 0, byte(0)
	for i := 0; i < len(text) && b.Len() <= limit; i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}
		opened, closes := previous == '{' || previous == '[', c == '}' || c == ']'
		if opened {
			depth++
		}
		if closes {
			depth--
		}
		if opened != closes || previous == ',' {
			b.WriteString("\n" + strings.Repeat("  ", max(0, depth)))
		} else if previous == ':' {
			b.WriteByte(' ')
		}
		n := 1
		if c == '"' {
			n = jsontext.StringLength(text[i:min(len(text), i+limit+1)])
		}
		b.WriteString(text[i : i+n])
		i, previous = i+n-1, c
	}
	return b.String()
}

// token is a piece of text and its syntax class: name, string, number, word or "".
type token struct{ Kind, Text string }

// tokens splits JSON for syntax highlighting. Other text becomes a single token.
func (d decoded) tokens(text string) []token {
	if d.Kind != asJSON && d.Kind != packed {
		return []token{{"", visible(text)}}
	}
	var all []token
	for len(text) > 0 {
		n, kind := 1, ""
		switch c := text[0]; {
		case c == '"':
			n = jsontext.StringLength(text)
			kind = "string"
			if n < len(text) && text[n] == ':' {
				kind = "name"
			}
		case c == '-' || c >= '0' && c <= '9':
			n, kind = run(text, func(c byte) bool { return c >= '0' && c <= '9' || bytes.IndexByte([]byte("+-.eE"), c) >= 0 }), "number"
		case c >= 'a' && c <= 'z':
			n, kind = run(text, func(c byte) bool { return c >= 'a' && c <= 'z' }), "word"
		default:
			n = max(1, run(text, func(c byte) bool { return bytes.IndexByte([]byte(" \n\t\r{}[],:"), c) >= 0 }))
		}
		all = append(all, token{kind, visible(text[:n])})
		text = text[n:]
	}
	return all
}

func run(text string, in func(byte) bool) int {
	for i := range len(text) {
		if !in(text[i]) {
			return i
		}
	}
	return len(text)
}
