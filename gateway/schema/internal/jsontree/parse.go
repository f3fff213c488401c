package jsontree

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"troupe/gateway/schema/internal/format"
)

// Measure returns about how many values text has, and how deeply they are nested. It does not validate text.
func Measure(text []byte) (values, deepest int) {
	for i, depth := 0, 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = stringEnd(text, i) - 1
		case '[', '{':
			values, depth = values+1, depth+1
			deepest = max(deepest, depth)
		case ']', '}':
			depth--
		case ',':
			values++
		}
	}
	return values, deepest
}

// Check returns an error unless text is one JSON value in UTF-8, within the limits.
func Check(text []byte) error {
	if values, depth := Measure(text); depth > format.MaxDepth {
		return format.ErrDepth
	} else if values > format.MaxValues {
		return format.ErrValues
	}
	if !utf8.Valid(text) {
		return errors.New("not JSON: the text is not UTF-8")
	}
	if json.Valid(text) {
		return nil
	}
	err := json.Unmarshal(text, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		before := text[:min(int(syntax.Offset), len(text))]
		line := 1 + bytes.Count(before, []byte("\n"))
		column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
		return fmt.Errorf("not JSON: line %d, column %d: %w", line, column, err)
	}
	return fmt.Errorf("not JSON: %w", err)
}

// stringEnd returns the position after the string that starts at start.
func stringEnd[T string | []byte](text T, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// BlankComments returns text with spaces in place of // and /* */ comments.
func BlankComments(text string) []byte {
	out := []byte(text)
	for i := 0; i < len(text); i++ {
		end := i
		switch {
		case text[i] == '"':
			i = stringEnd(text, i) - 1
		case strings.HasPrefix(text[i:], "//"):
			line, _, _ := strings.Cut(text[i:], "\n")
			end = i + len(line)
		case strings.HasPrefix(text[i:], "/*"):
			body, _, closed := strings.Cut(text[i+2:], "*/")
			if !closed {
				return out
			}
			end = i + len(body) + 4
		}
		for j := i; j < end; j++ {
			if out[j] != '\n' {
				out[j] = ' '
			}
		}
		i = max(i, end-1)
	}
	return out
}

// Parse returns the tree of a JSON value. Of duplicate keys, the last one's value counts.
func Parse(text []byte) (*Value, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	p := parser{text: string(text)}
	return p.value(), nil
}

// ParseUnique is Parse for data, in which a repeated key would lose a value.
func ParseUnique(text []byte) (*Value, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	p := parser{text: string(text)}
	v := p.value()
	if p.repeated != nil {
		return nil, fmt.Errorf("the field %q is given twice", format.Clip(*p.repeated))
	}
	return v, nil
}

// parser reads text that Check has accepted, so it treats punctuation as white space.
type parser struct {
	text     string
	pos      int
	repeated *string // a key that an object has twice
}

func (p *parser) peek() byte {
	for strings.IndexByte(" \t\r\n,:", p.text[p.pos]) >= 0 {
		p.pos++
	}
	return p.text[p.pos]
}

func (p *parser) value() *Value {
	kind := KindOf(p.peek())
	v := &Value{Kind: kind}
	switch kind {
	case String:
		v.Text = p.string()
	case Array:
		for p.pos++; p.peek() != ']'; {
			v.Items = append(v.Items, p.value())
		}
		p.pos++
	case Object:
		for p.pos++; p.peek() != '}'; {
			key, keys := p.string(), len(v.Keys)
			if v.set(key, p.value()); len(v.Keys) == keys {
				p.repeated = new(key)
			}
		}
		p.pos++
	default:
		v.Text = p.text[p.pos:]
		if n := strings.IndexAny(v.Text, " \t\r\n,]}"); n >= 0 {
			v.Text = v.Text[:n]
		}
		p.pos += len(v.Text)
	}
	return v
}

func (p *parser) string() string {
	start := p.pos
	p.pos = stringEnd(p.text, start)
	quoted := p.text[start:p.pos]
	if !strings.Contains(quoted, `\`) {
		return quoted[1 : len(quoted)-1]
	}
	var s string
	_ = json.Unmarshal([]byte(quoted), &s) // Check has validated it.
	return s
}
