package schema

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"troupe/gateway/schema/internal/avro"
	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsonschema"
	"troupe/gateway/schema/internal/jsontree"
	"troupe/gateway/schema/internal/protobuf"
)

// Type is a schema format, as the registry's API names it.
type Type string

// The supported formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

var (
	// ErrInvalid is wrapped by the error for a schema that does not parse.
	ErrInvalid = errors.New("invalid schema")
	// ErrLimit is wrapped by the error for a schema, payload or value that exceeds a limit.
	ErrLimit = format.ErrLimit
)

// ParseType returns the format with the given name, in any case. The empty name means Avro.
func ParseType(name string) (Type, error) {
	switch t := Type(strings.ToUpper(name)); t {
	case "":
		return Avro, nil
	case Avro, Protobuf, JSON:
		return t, nil
	}
	return "", fmt.Errorf("%w: unknown type %q: use AVRO, PROTOBUF or JSON", ErrInvalid, format.Clip(name))
}

// Source is the text of a schema, with the schemas that it refers to.
type Source struct {
	Type Type
	// Text is JSON for Avro and JSON Schema. For Protobuf it is a .proto file, or a
	// FileDescriptorProto in base64.
	Text       string
	References []Reference
}

// Reference gives a schema the name under which another one uses it: an Avro type name, a Protobuf
// import path, or the URL in a $ref.
type Reference struct {
	Name   string
	Source *Source
}

// Schema is a parsed schema. It is immutable and safe for concurrent use.
type Schema struct {
	typ    Type
	text   string
	parsed parsed
}

// parsed is what every format implements.
type parsed interface {
	Render(normalize bool) string
	Decode(payload []byte) ([]byte, error)
}

// Parse parses a schema that is about to be registered. The error wraps ErrInvalid or ErrLimit.
func Parse(src Source) (*Schema, error) {
	s, err := parse(src, true)
	if err == nil && len(s.text) > MaxTextBytes {
		return nil, format.Limitf("the formatted schema has %d bytes; the maximum is %d", len(s.text), MaxTextBytes)
	}
	if err == nil && s.typ == Avro { // Rendering moves a definition to its first use, which can be deeper.
		if err := jsontree.Check([]byte(s.text)); err != nil {
			return nil, err
		}
	}
	return s, err
}

// ParseStored parses a schema that is already registered or was imported. Unlike Parse, it accepts
// the invalid Avro names and defaults that other registries let through.
func ParseStored(src Source) (*Schema, error) { return parse(src, false) }

func parse(src Source, strict bool) (s *Schema, err error) {
	typ, err := ParseType(string(src.Type))
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil && !errors.Is(err, ErrLimit) {
			s, err = nil, fmt.Errorf("%w: %s", ErrInvalid, format.ClipTo(err.Error(), maxErrorBytes))
		}
	}()
	defer recoverError(&err)
	text, references, err := flatten(typ, &src)
	if err != nil {
		return nil, err
	}
	var p parsed
	switch typ {
	case Avro:
		p, err = avro.Parse(text, references, strict)
	case Protobuf:
		p, err = protobuf.Parse(text, references)
	case JSON:
		p, err = jsonschema.Parse(text, references)
	}
	if err != nil {
		return nil, err
	}
	return &Schema{typ: typ, text: p.Render(false), parsed: p}, nil
}

// maxErrorBytes limits a parser's message, which may quote its input.
const maxErrorBytes = 2000

// recoverError turns a panic into an error. The libraries assume well-formed input in places, and
// one user's schema or record must not stop a broker.
func recoverError(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("malformed input: %v", p)
	}
}

// flatten checks the limits on size and references. It returns the schema's text, and its
// transitive references, each after those that it depends on.
func flatten(typ Type, root *Source) (string, []format.Reference, error) {
	text, err := cleanText(root.Text)
	if err != nil {
		return "", nil, err
	}
	w := referenceWalk{typ: typ, seen: map[format.Reference]bool{}, bytes: len(text)}
	err = w.visit(root)
	return text, w.ordered, err
}

type referenceWalk struct {
	typ     Type
	ordered []format.Reference
	seen    map[format.Reference]bool
	bytes   int
}

func (w *referenceWalk) visit(src *Source) error {
	for _, ref := range src.References {
		name := format.Clip(ref.Name)
		if ref.Source == nil {
			return fmt.Errorf("reference %q has no schema", name)
		}
		if typ, _ := ParseType(string(ref.Source.Type)); typ != w.typ {
			return fmt.Errorf("reference %q has type %s, not %s", name, typ, w.typ)
		}
		key := format.Reference{Name: ref.Name, Text: ref.Source.Text}
		if w.seen[key] {
			continue
		}
		w.seen[key] = true
		if len(w.seen) > MaxReferences {
			return format.Limitf("the schema has more than %d references, counting indirect ones", MaxReferences)
		}
		text, err := cleanText(key.Text)
		if err != nil {
			return fmt.Errorf("reference %q: %w", name, err)
		}
		if w.bytes += len(text); w.bytes > MaxTotalBytes {
			return format.Limitf("the schema and its references have more than %d bytes", MaxTotalBytes)
		}
		if err := w.visit(ref.Source); err != nil {
			return err
		}
		w.ordered = append(w.ordered, format.Reference{Name: ref.Name, Text: text})
	}
	return nil
}

// cleanText checks a schema's size and encoding, and removes a byte order mark.
func cleanText(text string) (string, error) {
	if len(text) > MaxTextBytes {
		return "", format.Limitf("the schema has %d bytes; the maximum is %d", len(text), MaxTextBytes)
	}
	if !utf8.ValidString(text) {
		return "", errors.New("the text is not UTF-8")
	}
	text = strings.TrimPrefix(text, "\uFEFF")
	if strings.TrimSpace(text) == "" {
		return "", errors.New("the text is empty")
	}
	return text, nil
}

// Type returns the schema's format.
func (s *Schema) Type() Type { return s.typ }

// Text returns the rendering that identifies the schema. It does not depend on white space,
// comments or redundant spellings. For Protobuf it is always a .proto file.
func (s *Schema) Text() string { return s.text }

// Normalized is like Text, but also does not depend on any order that has no meaning: that of JSON
// keys, Avro aliases, and Protobuf imports and fields.
func (s *Schema) Normalized() string { return s.parsed.Render(true) }

// Serialized returns a Protobuf schema as a FileDescriptorProto in base64, and any other as Text.
func (s *Schema) Serialized() string {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Serialized()
	}
	return s.text
}

// Messages returns the full names of a Protobuf schema's messages, the default one first. It
// returns nil for other formats.
func (s *Schema) Messages() []string {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.Messages()
	}
	return nil
}
