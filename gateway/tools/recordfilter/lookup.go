package recordfilter

import (
	"bytes"
	"encoding/json"
	"iter"
	"strconv"
	"strings"

	"troupe/gateway/tools/jsontext"
)

// followPath returns the value at a path in valid JSON. Names may contain dots; the longest
// matching name is tried first. It parses only what is on the path, because a search calls it for
// every record.
func (f *Filter) followPath(raw []byte, path string) ([]byte, bool) {
	raw = bytes.TrimSpace(raw)
	if path == "" || len(raw) == 0 {
		return raw, len(raw) > 0
	}
	switch raw[0] {
	case '{':
		for end := len(path); end > 0 && f.spend(len(raw)); end = strings.LastIndexByte(path[:end], '.') {
			if field, ok := member(raw, path[:end]); ok {
				if found, ok := f.followPath(field, strings.TrimPrefix(path[end:], ".")); ok {
					return found, true
				}
			}
		}
	case '[':
		first, rest, _ := strings.Cut(path, ".")
		at, err := strconv.Atoi(first)
		if err != nil || at < 0 || !f.spend(len(raw)) {
			return nil, false
		}
		for one := range elements(raw) {
			at--
			if at < 0 {
				return f.followPath(one, rest)
			}
		}
	}
	return nil, false
}

// member returns the value of an object's field, or the last one if the name is repeated.
func member(object []byte, name string) (found []byte, ok bool) {
	for one := range elements(object) {
		end := jsontext.StringLength(one)
		if same := string(one[1:end-1]) == name; same || bytes.IndexByte(one[:end], '\\') >= 0 && unquote(one[:end]) == name {
			found, ok = bytes.TrimSpace(one[end:])[1:], true // after the colon
		}
	}
	return found, ok
}

func unquote(raw []byte) (s string) {
	_ = json.Unmarshal(raw, &s) // it is valid
	return s
}

// elements iterates over the values of an array or the name-value pairs of an object.
func elements(raw []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		depth, began := 0, 1
		for i := 1; i < len(raw); i++ {
			switch c := raw[i]; {
			case c == '"':
				i += jsontext.StringLength(raw[i:]) - 1
			case c == '{' || c == '[':
				depth++
			case depth > 0 && (c == '}' || c == ']'):
				depth--
			case depth == 0 && (c == ',' || c == '}' || c == ']'):
				if one := bytes.TrimSpace(raw[began:i]); len(one) > 0 && !yield(one) {
					return
				}
				began = i + 1
			}
		}
	}
}
