package jsontext

import (
	"bytes"
	"encoding/json"
)

// Structured reports whether b is a JSON object, array or string. A bare number counts as text.
func Structured(b []byte) bool {
	trimmed := bytes.TrimSpace(b)
	return len(trimmed) > 0 && bytes.IndexByte([]byte(`{["`), trimmed[0]) >= 0 && json.Valid(b)
}

// StringLength returns the length of the JSON string at the start of text, including its quotes.
func StringLength[T string | []byte](text T) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
