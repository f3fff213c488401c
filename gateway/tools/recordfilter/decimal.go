package recordfilter

import (
	"bytes"
	"cmp"
)

// decimal is a number of any length: sign times 0.digits times ten to the power of exponent.
type decimal struct {
	sign     int    // -1 or 1; all fields are zero for the number zero
	digits   []byte // start and end with 1 to 9; a point between them means nothing
	exponent int64
}

// maxExponent is the value of all larger exponents.
const maxExponent = 1e17

// parseDecimal parses a JSON number, and also forms such as +1, 007, .5 and 5. The result refers to
// text.
func parseDecimal(text []byte) (d decimal, ok bool) {
	d.sign, text = cutSign(text)
	whole, rest := cutDigits(text)
	var fraction []byte
	if len(rest) > 0 && rest[0] == '.' {
		fraction, rest = cutDigits(rest[1:])
	}
	if d.exponent, ok = parseExponent(rest); !ok || len(whole)+len(fraction) == 0 {
		return decimal{}, false
	}
	if d.digits = bytes.Trim(text[:len(text)-len(rest)], "0."); len(d.digits) == 0 {
		return decimal{}, true
	}
	if n := len(bytes.TrimLeft(whole, "0")); n > 0 {
		d.exponent += int64(n)
	} else {
		d.exponent -= int64(len(fraction) - len(bytes.TrimLeft(fraction, "0")))
	}
	return d, true
}

// parseExponent parses text that is empty or has the form e-12.
func parseExponent(text []byte) (n int64, ok bool) {
	if len(text) == 0 || text[0]|0x20 != 'e' {
		return 0, len(text) == 0
	}
	sign, text := cutSign(text[1:])
	digits, rest := cutDigits(text)
	for _, c := range digits {
		n = min(10*n+int64(c-'0'), maxExponent)
	}
	return int64(sign) * n, len(digits) > 0 && len(rest) == 0
}

func cutSign(text []byte) (sign int, rest []byte) {
	if rest, negative := bytes.CutPrefix(text, []byte("-")); negative {
		return -1, rest
	}
	return 1, bytes.TrimPrefix(text, []byte("+"))
}

func cutDigits(text []byte) (digits, rest []byte) {
	n := 0
	for n < len(text) && isDigit(text[n]) {
		n++
	}
	return text[:n], text[n:]
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func (d decimal) compare(other decimal) int {
	if order := cmp.Or(cmp.Compare(d.sign, other.sign), d.sign*cmp.Compare(d.exponent, other.exponent)); order != 0 {
		return order
	}
	a, b := d.digits, other.digits
	for ; len(a) > 0 && len(b) > 0; a, b = a[1:], b[1:] {
		a, b = bytes.TrimPrefix(a, []byte(".")), bytes.TrimPrefix(b, []byte("."))
		if a[0] != b[0] {
			return d.sign * cmp.Compare(a[0], b[0])
		}
	}
	return d.sign * cmp.Compare(len(a), len(b))
}
