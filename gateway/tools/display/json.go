package display

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"unicode/utf8"
)

// WriteJSON writes a value as indented JSON.
func WriteJSON(out io.Writer, v any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}

// JSONText returns b as text if it is valid UTF-8, and otherwise in base64. For nil it returns
// neither.
func JSONText(b []byte) (text *string, coded string) {
	switch {
	case b == nil:
		return nil, ""
	case !utf8.Valid(b):
		return nil, base64.StdEncoding.EncodeToString(b)
	default:
		s := string(b)
		return &s, ""
	}
}

// CodedText returns text in base64 if it is not valid UTF-8, and otherwise "". A JSON string would
// replace every invalid byte with U+FFFD.
func CodedText(text string) string {
	if utf8.ValidString(text) {
		return ""
	}
	return base64.StdEncoding.EncodeToString([]byte(text))
}
