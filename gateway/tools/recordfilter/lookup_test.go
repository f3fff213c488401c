package recordfilter

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// referenceLookup is a simple implementation of followPath that parses everything.
func referenceLookup(raw json.RawMessage, path string) (json.RawMessage, bool) {
	raw = bytes.TrimSpace(raw)
	if path == "" || len(raw) == 0 {
		return raw, len(raw) > 0
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(raw, &fields) == nil {
		for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
			if field, ok := fields[path[:end]]; ok {
				if found, ok := referenceLookup(field, strings.TrimPrefix(path[end:], ".")); ok {
					return found, true
				}
			}
		}
		return nil, false
	}
	var elements []json.RawMessage
	first, rest, _ := strings.Cut(path, ".")
	at, err := strconv.Atoi(first)
	if err != nil || json.Unmarshal(raw, &elements) != nil || at < 0 || at >= len(elements) {
		return nil, false
	}
	return referenceLookup(elements[at], rest)
}

// FuzzWithin checks that followPath finds the same fields as encoding/json.
func FuzzWithin(f *testing.F) {
	for _, text := range []string{
		`{"a":1,"b":{"c":[1,{"d":"x"}]},"a":2}`, `{"a.b":{"c":true},"a":{"b":{"d":1}}}`, ` [ 1 , "]}," , [ ] , { } , {"a" : "\"}" } ] `, `{"\u0061":{"":3}}`, `"a"`, `[[],[[1]]]`, `{}`,
	} {
		for _, path := range []string{"a", "b.c.1.d", "a.b.c", "a.b.d", "0", "1", "4.a", "a.", "1.0.0", "2"} {
			f.Add(text, path)
		}
	}
	f.Fuzz(func(t *testing.T, text, path string) {
		if !json.Valid([]byte(text)) || !utf8.ValidString(text) || !utf8.ValidString(path) {
			return
		}
		found, ok := new(Filter).followPath([]byte(text), path)
		want, there := referenceLookup(json.RawMessage(text), path)
		if ok != there || !bytes.Equal(found, want) {
			t.Errorf("%s in %s: %q %v, want %q %v", path, text, found, ok, want, there)
		}
	})
}
