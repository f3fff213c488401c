package protobuf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Render returns the schema as a .proto file without comments. Normalizing sorts imports by path
// and fields by number, qualifies all type names, and spells out no map entry.
func (s *Schema) Render(normalize bool) string {
	if normalize {
		return render(s.file, normalized)
	}
	return s.text
}

// Canonical returns bytes that are equal for schemas with the same declarations and message indexes.
func (s *Schema) Canonical() []byte {
	out := []byte(render(s.file, canonical))
	for _, parent := range allMessages(s.file.Messages()) {
		for i, m := range s.counted(parent.Messages(), CountWritten) {
			if !m.IsMapEntry() {
				out = fmt.Appendf(out, "%s %d\n", m.Name(), i)
			}
		}
	}
	return out
}

type style int

const (
	shortNames style = iota
	fullNames
	normalized
	canonical // like normalized, with all fields before the nested messages
)

func render(file linker.Result, style style) string {
	l := &layout{SourceLocations: file.SourceLocations(), lines: map[string]int{}, style: style}
	l.file(file)
	printer := protoprint.Printer{Compact: true, ForceFullyQualifiedNames: style != shortNames}
	var text strings.Builder
	_ = printer.PrintProtoFile(laidOutFile{file, l}, &text) // A Builder does not fail.
	return text.String()
}

// laidOutFile makes the printer, which follows source locations, follow a layout.
type laidOutFile struct {
	linker.Result
	layout *layout
}

func (f laidOutFile) ParentFile() protoreflect.FileDescriptor       { return f }
func (f laidOutFile) SourceLocations() protoreflect.SourceLocations { return f.layout }
func (f laidOutFile) Edition() int32                                { return int32(f.FileDescriptorProto().GetEdition()) }

// layout assigns lines to imports, fields and nested messages. Other declarations keep the
// printer's order.
type layout struct {
	protoreflect.SourceLocations // empty
	lines                        map[string]int
	style                        style
}

// Field numbers in descriptor.proto, of which source paths consist.
const (
	fileImports     = 3
	fileMessages    = 4
	messageFields   = 2
	messageMessages = 3
)

func pathKey(path []int32) string { return fmt.Sprint(path) }

func (l *layout) ByPath(path protoreflect.SourcePath) protoreflect.SourceLocation {
	if len(path)%2 == 0 {
		if line, ok := l.lines[pathKey(path)]; ok {
			return protoreflect.SourceLocation{Path: path, StartLine: line, EndLine: line}
		}
	}
	return protoreflect.SourceLocation{}
}

// place puts an element on the next line, and returns its path.
func (l *layout) place(parent []int32, kind int32, index int) []int32 {
	path := append(slices.Clip(parent), kind, int32(index))
	l.lines[pathKey(path)] = len(l.lines) + 1
	return path
}

// order returns the indexes of n elements, sorted if the layout is.
func (l *layout) order(n int, compare func(i, j int) int) []int {
	indexes := make([]int, n)
	for i := range indexes {
		indexes[i] = i
	}
	if l.style >= normalized {
		slices.SortFunc(indexes, compare)
	}
	return indexes
}

func (l *layout) file(f protoreflect.FileDescriptor) {
	imports := f.Imports()
	byPath := func(i, j int) int { return cmp.Compare(imports.Get(i).Path(), imports.Get(j).Path()) }
	for _, i := range l.order(imports.Len(), byPath) {
		l.place(nil, fileImports, i)
	}
	for i := range f.Messages().Len() {
		l.message(f.Messages().Get(i), []int32{fileMessages, int32(i)})
	}
}

// message places fields before nested messages, as far as that keeps the index of every nested
// message. A map or group field declares a message too, so the ones before that must precede it.
func (l *layout) message(m protoreflect.MessageDescriptor, path []int32) {
	fields, nested := m.Fields(), m.Messages()
	declared := map[protoreflect.MessageDescriptor]bool{}
	for i := range fields.Len() {
		if f := fields.Get(i); declaresMessage(f) {
			declared[f.Message()] = true
		}
	}
	next := 0
	placeNested := func() (implicit bool) {
		n := nested.Get(next)
		l.message(n, l.place(path, messageMessages, next))
		next++
		return declared[n]
	}
	byNumber := func(i, j int) int { return cmp.Compare(fields.Get(i).Number(), fields.Get(j).Number()) }
	for _, i := range l.order(fields.Len(), byNumber) {
		for pending := l.style != canonical && declaresMessage(fields.Get(i)); pending && next < nested.Len(); {
			pending = !placeNested()
		}
		l.place(path, messageFields, i)
	}
	for next < nested.Len() {
		placeNested()
	}
}

func declaresMessage(f protoreflect.FieldDescriptor) bool {
	return f.IsMap() || f.Kind() == protoreflect.GroupKind && f.Syntax() != protoreflect.Editions
}
