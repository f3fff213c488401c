package recordfilter

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// These characters end a word. The reserved ones have a meaning in other languages, so as part of a
// word they would silently match nothing.
const (
	spaces     = " \t\r\n"
	quotes     = `"'`
	signs      = "=!<>"
	reserved   = "[]{}&|,;*~`\\"
	delimiters = spaces + quotes + signs + reserved + "()"
)

// typographicQuotes come from text that was pasted from a document or a chat.
const typographicQuotes = "“”„‘’‚«»"

func startsWithTypographicQuote(text string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return strings.ContainsRune(typographicQuotes, r)
}

// token is a word, a run of signs, or one other character. The zero value is the end of the filter.
type token struct {
	text   string // without quotes
	word   bool
	quoted bool // at least in part, so it is no keyword or number
}

// is reports whether the token is a keyword or symbol.
func (t token) is(text string) bool { return !t.quoted && strings.EqualFold(t.text, text) }

// cutToken returns the token at the start of text.
func cutToken(text string) (t token, rest string, err error) {
	if rest = strings.TrimLeft(text, signs); len(rest) < len(text) || text == "" {
		return token{text: text[:len(text)-len(rest)]}, rest, nil
	}
	if strings.IndexByte(reserved+"()", text[0]) >= 0 {
		return token{text: text[:1]}, text[1:], nil
	}
	var word []byte
	var quote byte // that is open
	for ; rest != ""; rest = rest[1:] {
		switch c := rest[0]; {
		case quote == 0 && strings.IndexByte(quotes, c) >= 0:
			quote, t.quoted = c, true
		case quote == 0 && strings.IndexByte(delimiters, c) >= 0:
			return token{string(word), true, t.quoted}, rest, nil
		case quote == 0 && (len(word) == 0 || word[len(word)-1] == '.') && startsWithTypographicQuote(rest):
			return token{}, "", errors.New(`typographic quotes do not enclose text: use " or '`)
		case quote == 0 || c != quote:
			word = append(word, c)
		case len(rest) > 1 && rest[1] == quote:
			word, rest = append(word, c), rest[1:]
		case len(rest) > 1 && strings.IndexByte(spaces+signs+".)", rest[1]) < 0:
			return token{}, "", errors.New("text follows a closing quote; to include a quote, write it twice")
		default:
			quote = 0
		}
	}
	if quote != 0 {
		return token{}, "", errors.New("the closing quote is missing")
	}
	return token{string(word), true, t.quoted}, "", nil
}

// Quote returns the literal for a text.
func Quote(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

// QuoteField returns a field such as value.user.id as it is written in a filter.
func QuoteField(name string) string {
	if strings.ContainsAny(name, delimiters+typographicQuotes) {
		return Quote(name)
	}
	return name
}

// IsNumber reports whether text is a number if it is written without quotes.
func IsNumber(text string) bool {
	_, ok := parseDecimal([]byte(text))
	return ok
}
