package console

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"troupe/partitions/id"
)

// visible replaces control and bidirectional formatting characters with symbols, and invalid UTF-8
// with hex escapes. It keeps line feeds and tabs.
func visible(text string) string {
	if !slices.ContainsFunc([]rune(text), hidden) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, text[0])
		case !hidden(r):
			b.WriteRune(r)
		case r < ' ':
			b.WriteRune('\u2400' + r) // Unicode's Control Pictures block
		case r == 0x7f:
			b.WriteRune('\u2421')
		default:
			fmt.Fprintf(&b, "‹U+%04X›", r)
		}
		text = text[size:]
	}
	return b.String()
}

// hidden reports whether a character is invisible or changes how others are displayed.
func hidden(r rune) bool {
	if r == '\n' || r == '\t' || ' ' <= r && r < 0x7f {
		return false
	}
	return r == utf8.RuneError || unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp, unicode.Co)
}

// oneLine is like visible, but also replaces line feeds and tabs, and truncates to limit
// characters.
func oneLine(text string, limit int) string {
	if cut := 4 * limit; len(text) > cut {
		for cut > 0 && !utf8.RuneStart(text[cut]) {
			cut--
		}
		text = text[:cut]
	}
	shown := []rune(strings.Map(func(r rune) rune {
		switch r {
		case '\n':
			return '↵'
		case '\t':
			return ' '
		}
		return r
	}, visible(text)))
	if len(shown) > limit {
		return string(shown[:limit]) + "…"
	}
	return string(shown)
}

// count formats a number with non-breaking spaces as thousands separators.
func count[N ~int | ~int32 | ~int64 | ~uint64](n N) string {
	digits := strconv.FormatInt(int64(n), 10)
	sign := ""
	if digits[0] == '-' {
		sign, digits = "−", digits[1:]
	}
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "\u202f" + digits[at:]
	}
	return sign + digits
}

// size formats a number of bytes: 1.5 MiB.
func size(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", max(n, 0))
	}
	value, unit := float64(n)/1024, 0
	for ; value >= 1024; unit++ {
		value /= 1024
	}
	digits := 1
	if value >= 100 {
		digits = 0
	}
	return strings.TrimSuffix(strconv.FormatFloat(value, 'f', digits, 64), ".0") + " " + []string{"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}[unit]
}

// plural formats a count with its noun.
func plural[N ~int | ~int32 | ~int64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return count(n) + " " + thing + "s"
}

// span formats a duration in its two largest units.
func span(d time.Duration) string {
	large, small, words := time.Second, time.Duration(0), [2]string{"s"}
	switch {
	case d >= 48*time.Hour:
		large, small, words = 24*time.Hour, time.Hour, [2]string{"d", "h"}
	case d >= time.Hour:
		large, small, words = time.Hour, time.Minute, [2]string{"h", "min"}
	case d >= time.Minute:
		large, small, words = time.Minute, time.Second, [2]string{"min", "s"}
	}
	text := fmt.Sprintf("%d %s", d/large, words[0])
	if small > 0 && d%large >= small {
		text += fmt.Sprintf(" %d %s", d%large/small, words[1])
	}
	return text
}

// spanMillis is span for a number of milliseconds.
func spanMillis(n int64) string {
	if n < 1000 {
		return fmt.Sprintf("%d ms", n)
	}
	return span(time.Duration(min(n, 1<<43)) * time.Millisecond)
}

// moment formats a record's timestamp in UTC, to the millisecond.
func moment(t id.Timestamp) string {
	if t < 0 {
		return "–"
	}
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02 15:04:05.000")
}

// shell quotes a word for pasting into a shell.
func shell(word string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-/:=,+%@", r)
	}
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool { return !plain(r) }) {
		return word
	}
	if !slices.ContainsFunc([]rune(word), func(r rune) bool { return hidden(r) || r == '\n' || r == '\t' }) {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	var b strings.Builder // $'...' quoting, which escapes invisible characters
	b.WriteString("$'")
	for i := range len(word) {
		switch c := word[i]; {
		case c == '\'' || c == '\\':
			b.WriteString(`\` + string(rune(c)))
		case c < ' ' || c >= 0x7f:
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	return b.String() + "'"
}

// piece is a part of a message: either a command or prose.
type piece struct {
	Text    string
	Command bool
}

// sentence splits a message into prose and the commands between backquotes.
func sentence(text string) []piece {
	var all []piece
	for i, part := range strings.Split(text, "`") {
		if part != "" {
			all = append(all, piece{visible(part), i%2 == 1})
		}
	}
	return all
}

// fingerprint returns a short hash of content.
func fingerprint(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:12])
}
