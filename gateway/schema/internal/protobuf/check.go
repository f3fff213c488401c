package protobuf

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"troupe/gateway/schema/internal/format"
)

type (
	message = protoreflect.MessageDescriptor
	field   = protoreflect.FieldDescriptor
)

// Check returns the reasons why reader cannot read data written with writer. Any message of the
// writer's file can be a record, so each must still exist. Messages match by name, fields by number.
func Check(c *format.Check, reader, writer *Schema) format.Findings {
	k := checker{Check: c, reader: reader.file, writer: writer.file, queued: map[[2]message]bool{}}
	if r, w := reader.file.Package(), writer.file.Package(); r != w {
		k.report("", c.Fail("PACKAGE_CHANGED", "the package is %q in {reader} and %q in {writer}", string(r), string(w)))
	}
	readable := map[string]message{}
	for _, m := range allMessages(reader.file.Messages()) {
		readable[localName(m, k.reader)] = m
	}
	for _, w := range allMessages(writer.file.Messages()) {
		name := localName(w, k.writer)
		if r := readable[name]; r != nil {
			k.enqueue(r, w)
		} else {
			k.report(name, c.Fail("MESSAGE_REMOVED", "the message is in {writer}, but not in {reader}"))
		}
	}
	for i := 0; i < len(k.queue); i++ {
		k.message(k.queue[i][0], k.queue[i][1])
	}
	return k.findings
}

type checker struct {
	*format.Check
	reader, writer protoreflect.FileDescriptor
	// queue holds the pairs of a reader's and a writer's message, including imported ones.
	queue    [][2]message
	queued   map[[2]message]bool
	findings format.Findings
}

// localName returns a declaration's name without the package of the given file.
func localName(d protoreflect.Descriptor, file protoreflect.FileDescriptor) string {
	return strings.TrimPrefix(string(d.FullName()), string(file.Package())+".")
}

func (k *checker) enqueue(r, w message) {
	if pair := [2]message{r, w}; !k.queued[pair] {
		k.queued[pair] = true
		k.queue = append(k.queue, pair)
	}
}

func (k *checker) report(path string, findings format.Findings) {
	k.findings = k.Add(k.findings, path, findings)
}

func isRequired(f field) bool { return f != nil && f.Cardinality() == protoreflect.Required }

// fieldsByNumber indexes a message's fields, because the compiler's own lookup is linear.
func fieldsByNumber(m message) map[protoreflect.FieldNumber]field {
	index := map[protoreflect.FieldNumber]field{}
	for i := range m.Fields().Len() {
		index[m.Fields().Get(i).Number()] = m.Fields().Get(i)
	}
	return index
}

func (k *checker) message(r, w message) {
	k.Step(1 + r.Fields().Len() + w.Fields().Len())
	read, written := fieldsByNumber(r), fieldsByNumber(w)
	for i := range r.Fields().Len() {
		rf := r.Fields().Get(i)
		wf, path := written[rf.Number()], localName(rf, k.reader)
		if isRequired(rf) && !isRequired(wf) {
			k.report(path, k.Fail("REQUIRED_FIELD_ADDED",
				"field %d is required in {reader}, but not in {writer}", rf.Number()))
		}
		if wf != nil {
			k.report(path, k.field(rf, wf))
		}
	}
	oneofs := map[protoreflect.Name]bool{}
	for i := range r.Oneofs().Len() {
		if o := r.Oneofs().Get(i); !o.IsSynthetic() {
			oneofs[o.Name()] = true
			k.oneof(o, written)
		}
	}
	for i := range w.Fields().Len() {
		wf := w.Fields().Get(i)
		rf, path := read[wf.Number()], localName(wf, k.writer)
		if isRequired(wf) && rf == nil {
			k.report(path, k.Fail("REQUIRED_FIELD_REMOVED",
				"field %d is required in {writer}, but missing from {reader}", wf.Number()))
		}
		if o := wf.ContainingOneof(); o != nil && oneofs[o.Name()] && !inOneof(rf, o.Name()) {
			k.report(path, k.Fail("ONEOF_FIELD_REMOVED",
				"field %d is in oneof %s in {writer}, but not in {reader}, where the oneof would appear unset",
				wf.Number(), o.Name()))
		}
	}
}

func inOneof(f field, name protoreflect.Name) bool {
	return f != nil && f.ContainingOneof() != nil && f.ContainingOneof().Name() == name
}

// oneof checks that the writer sets at most one field of a reader's oneof, which keeps only one.
func (k *checker) oneof(o protoreflect.OneofDescriptor, written map[protoreflect.FieldNumber]field) {
	var first field
	for i := range o.Fields().Len() {
		rf := o.Fields().Get(i)
		switch wf := written[rf.Number()]; {
		case wf == nil:
		case first == nil:
			first = wf
		case wf.ContainingOneof() == nil || wf.ContainingOneof() != first.ContainingOneof():
			k.report(localName(rf, k.reader), k.Fail("MULTIPLE_FIELDS_MOVED_TO_ONEOF",
				"{writer} can set both %s and %s, but oneof %s in {reader} keeps only one",
				first.Name(), wf.Name(), o.Name()))
		}
	}
}

// encodings maps each type to one representative of those with its wire format.
var encodings = map[protoreflect.Kind]protoreflect.Kind{
	protoreflect.Int32Kind:    protoreflect.Int64Kind,
	protoreflect.Uint32Kind:   protoreflect.Int64Kind,
	protoreflect.Uint64Kind:   protoreflect.Int64Kind,
	protoreflect.BoolKind:     protoreflect.Int64Kind,
	protoreflect.EnumKind:     protoreflect.Int64Kind,
	protoreflect.Sint32Kind:   protoreflect.Sint64Kind,
	protoreflect.Sfixed32Kind: protoreflect.Fixed32Kind,
	protoreflect.Sfixed64Kind: protoreflect.Fixed64Kind,
	protoreflect.StringKind:   protoreflect.BytesKind,
}

func encoding(f field) protoreflect.Kind {
	if kind, ok := encodings[f.Kind()]; ok {
		return kind
	}
	return f.Kind()
}

// narrower lists, for each type, the others of its encoding whose values it can all hold. An enum's
// numbers are those of int32.
var narrower = map[protoreflect.Kind][]protoreflect.Kind{
	protoreflect.Int32Kind:  {protoreflect.BoolKind, protoreflect.EnumKind},
	protoreflect.EnumKind:   {protoreflect.BoolKind, protoreflect.Int32Kind},
	protoreflect.Uint32Kind: {protoreflect.BoolKind},
	protoreflect.Uint64Kind: {protoreflect.BoolKind, protoreflect.Uint32Kind},
	protoreflect.Int64Kind:  {protoreflect.BoolKind, protoreflect.EnumKind, protoreflect.Int32Kind, protoreflect.Uint32Kind},
	protoreflect.Sint64Kind: {protoreflect.Sint32Kind},
	protoreflect.BytesKind:  {protoreflect.StringKind},
}

// holds reports whether r's type has every value of w's, which has the same encoding.
func holds(r, w field) bool {
	closed := r.Enum() != nil && r.Enum().IsClosed() // it treats an unknown number as absent
	return r.Kind() == w.Kind() || !closed && slices.Contains(narrower[r.Kind()], w.Kind())
}

func typeName(f field) string {
	switch {
	case f.IsMap():
		return "map<" + typeName(f.MapKey()) + ", " + typeName(f.MapValue()) + ">"
	case f.Message() != nil:
		return f.Kind().String() + " " + string(f.Message().FullName())
	case f.Enum() != nil:
		return "enum " + string(f.Enum().FullName())
	}
	return f.Kind().String()
}

func (k *checker) field(r, w field) format.Findings {
	changed := func(rule string) format.Findings {
		return k.Fail(rule, "field %d is %s in {reader} and %s in {writer}", r.Number(), typeName(r), typeName(w))
	}
	repeated := r.Cardinality() == protoreflect.Repeated
	switch {
	case encoding(r) != encoding(w):
		return changed("FIELD_TYPE_CHANGED")
	case !holds(r, w):
		return changed("FIELD_TYPE_NARROWED")
	case r.Message() != nil:
		// A map entry is named after its field, so its name may change.
		if !r.IsMap() && !w.IsMap() && r.Message().FullName() != w.Message().FullName() &&
			localName(r.Message(), k.reader) != localName(w.Message(), k.writer) {
			return changed("FIELD_NAMED_TYPE_CHANGED")
		}
		k.enqueue(r.Message(), w.Message())
	case encoding(r) != protoreflect.BytesKind && repeated != (w.Cardinality() == protoreflect.Repeated):
		return k.Fail("FIELD_NUMERIC_LABEL_CHANGED", "numeric field %d is %s in {reader} and %s in {writer}",
			r.Number(), r.Cardinality(), w.Cardinality())
	case isRequired(r) && r.Enum() != nil && r.Enum().IsClosed() && !k.hasValues(r.Enum(), w.Enum()):
		// A closed enum treats an unknown number as absent, which a required field must not be.
		return k.Fail("REQUIRED_ENUM_NARROWED", "field %d is required, and %s in {reader} lacks values of {writer}",
			r.Number(), typeName(r))
	}
	if !repeated && w.Cardinality() == protoreflect.Repeated {
		return k.Fail("REPEATED_FIELD_NARROWED", "field %d is repeated in {writer}, but {reader} keeps only one value", r.Number())
	}
	return nil
}

// hasValues reports whether r has all the numbers of w, which is nil for a plain integer.
func (k *checker) hasValues(r, w protoreflect.EnumDescriptor) bool {
	if w == nil || !w.IsClosed() {
		return false
	}
	k.Step(w.Values().Len() * (1 + r.Values().Len()/64))
	for i := range w.Values().Len() {
		if r.Values().ByNumber(w.Values().Get(i).Number()) == nil {
			return false
		}
	}
	return true
}
