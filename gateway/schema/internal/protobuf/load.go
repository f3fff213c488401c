package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/protoutil"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"troupe/gateway/schema/internal/format"
)

// source is a file before it is compiled.
type source struct {
	protocompile.SearchResult
	parsed parser.Result // nil unless it is a text
	// explicit has the messages for which a text sets the option map_entry.
	explicit map[*descriptorpb.DescriptorProto]bool
	unknown  unknownOptions // set by lenientCompiler
}

// isLenient reports whether the file needed lenientCompiler.
func (s *source) isLenient() bool { return s.unknown != nil }

func (s *source) descriptor() *descriptorpb.FileDescriptorProto {
	switch {
	case s.Desc != nil:
		return protoutil.ProtoFromFileDescriptor(s.Desc)
	case s.parsed != nil:
		return s.parsed.FileDescriptorProto()
	}
	return s.Proto
}

// spelled returns the leading map entries that the file spells out. A descriptor does so for all.
func (s *source) spelled() map[slot]bool {
	slots := map[slot]bool{}
	for at, entry := range leadingEntries(s.descriptor()) {
		if s.parsed == nil || s.explicit[entry] {
			slots[at] = true
		}
	}
	return slots
}

// loadError is an error in one file, found before it was linked.
type loadError struct {
	error
	path string
}

func load(path, text string) (_ *source, err error) {
	var result source
	// A .proto file that declares anything has characters that base64 lacks.
	if b, notBase64 := base64.StdEncoding.DecodeString(strings.TrimSpace(text)); notBase64 == nil {
		result.Proto, err = loadDescriptor(path, b)
	} else {
		result, err = loadText(path, text)
	}
	if err != nil {
		return nil, loadError{err, path}
	}
	return &result, nil
}

func loadDescriptor(path string, b []byte) (*descriptorpb.FileDescriptorProto, error) {
	file := &descriptorpb.FileDescriptorProto{}
	if err := (proto.UnmarshalOptions{RecursionLimit: format.MaxDepth}).Unmarshal(b, file); err != nil {
		return nil, fmt.Errorf("neither a .proto file nor a descriptor in base64: %w", err)
	}
	if len(file.ProtoReflect().GetUnknown()) > 0 {
		return nil, errors.New("neither a .proto file nor a descriptor in base64: it has unknown fields")
	}
	file.Name, file.SourceCodeInfo = &path, nil
	// Generated code omits what has its default, but the compiler expects a complete descriptor.
	for _, e := range elementsOf(file) {
		if f, ok := e.Interface().(*descriptorpb.FieldDescriptorProto); ok {
			if f.Label = f.GetLabel().Enum(); f.GetJsonName() == "" {
				f.JsonName = proto.String(jsonName(f.GetName()))
			}
		}
	}
	return file, nil
}

// jsonName returns the default JSON name of a field.
func jsonName(name string) string {
	words := strings.Split(name, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

func loadText(path, text string) (result source, err error) {
	if err := checkTextDepth(text); err != nil {
		return result, err
	}
	tree, err := parser.Parse(path, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return result, err
	}
	// Java's serializer spells a map as a repeated field and an entry message with the map_entry
	// option. The compiler accepts that only in a descriptor.
	allowMapEntries := reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if strings.Contains(err.Error(), "map_entry option should not be set explicitly") {
			return nil
		}
		return err
	}, nil)
	parsed, err := parser.ResultFromAST(tree, true, reporter.NewHandler(allowMapEntries))
	result.parsed = parsed
	if errors.Is(err, reporter.ErrInvalidSource) {
		result.Proto = parsed.FileDescriptorProto()
		result.explicit = markMapEntries(result.Proto)
		return result, nil
	}
	result.ParseResult = parsed
	return result, err
}

// checkTextDepth limits nested brackets and dotted names, on which the compiler recurses.
func checkTextDepth(text string) error {
	depth, dots := 0, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"' || c == '\'':
			for i++; i < len(text) && text[i] != c && text[i] != '\n'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case strings.HasPrefix(text[i:], "//"):
			comment, _, _ := strings.Cut(text[i:], "\n")
			i += len(comment)
		case strings.HasPrefix(text[i:], "/*"):
			comment, _, _ := strings.Cut(text[i+2:], "*/")
			i += len(comment) + 3
		case c == '{' || c == '<' || c == '[':
			depth++
		case c == '}' || c == '>' || c == ']':
			depth = max(depth-1, 0)
		case c == '.':
			dots++
		case c == ';' || c == ',' || c == '=' || c == ':':
			dots = 0
		}
		if depth+dots > format.MaxDepth {
			return format.ErrDepth
		}
	}
	return nil
}
