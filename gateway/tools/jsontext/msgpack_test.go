package jsontext

import (
	"encoding/json"
	"strings"
	"testing"
)

// FuzzFromMsgpack checks that the result is valid JSON, and not much larger than the input.
func FuzzFromMsgpack(f *testing.F) {
	f.Add("\x82\xa1a\x92\xc0\xc3\x91\x01\xc4\x01\xff")
	f.Add(strings.Repeat("\x81", 20) + strings.Repeat("\x01", 21)) // each map is the key of another
	f.Fuzz(func(t *testing.T, packed string) {
		text, ok := FromMsgpack([]byte(packed))
		if ok && !json.Valid(text) || len(text) > 32*len(packed) {
			t.Errorf("%x becomes %d bytes: %.100s", packed, len(text), text)
		}
	})
}
