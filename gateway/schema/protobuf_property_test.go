package schema

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/protoutil"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// compileProto compiles a file without this package's code.
func compileProto(t *testing.T, text string) *descriptorpb.FileDescriptorProto {
	t.Helper()
	source := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"default": text})}
	files, err := (&protocompile.Compiler{Resolver: source}).Compile(t.Context(), "default")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return protoutil.ProtoFromFileDescriptor(files[0])
}

// protoTypes lists types so that those in one row often replace each other. Some rows mix encodings.
var protoTypes = [][]string{
	{"int32", "uint64", "bool", "E", "int64"}, {"int32", "sint32", "sint64"}, {"string", "bytes"}, {"bytes", "A", "B"},
	{"fixed32", "sfixed32", "float"}, {"fixed64", "sfixed64", "double"}, {"A", "B"},
}

func generateProto(d dice) string {
	syntax, labels := "proto3", []string{"", "", "optional", "repeated", "o", "o", "p", "map"}
	if d.seed%3 == 0 {
		syntax, labels = "proto2", []string{"optional", "optional", "required", "repeated", "o", "o", "p", "map"}
	}
	text := fmt.Sprintf(`syntax = %q; enum E { ZERO = 0; ONE = 1; }`, syntax)
	for _, message := range []string{"A", "B", "C"} {
		if message == "C" && d.roll("C", 2) == 0 {
			continue
		}
		bodies := map[string]string{}
		for number := 1; number <= 4; number++ {
			at := fmt.Sprint(message, number)
			if d.roll(at+"absent", 3) == 0 {
				continue
			}
			typ := d.choose(at+"type", protoTypes[dice{seed: d.seed}.roll(at+"row", len(protoTypes))]...)
			declaration := fmt.Sprintf(" %s%d = %d;", d.choose(at+"name", "f", "g"), number, number)
			switch label := d.choose(at+"label", labels...); {
			case label == "o" || label == "p":
				bodies[label] += typ + declaration
			case label == "map":
				bodies[""] += "map<int32, " + typ + ">" + declaration
			case label == "required" && (typ == "A" || typ == "B"): // It could make every value infinite.
				bodies[""] += "optional " + typ + declaration
			default:
				bodies[""] += label + " " + typ + declaration
			}
		}
		for _, oneof := range []string{"o", "p"} {
			if bodies[oneof] != "" {
				bodies[""] += " oneof " + oneof + " {" + bodies[oneof] + "}"
			}
		}
		text += "\nmessage " + message + " {" + bodies[""] + "}"
	}
	return text
}

// fillMessage sets random fields, to values that a narrower type cannot hold.
func fillMessage(m protoreflect.Message, r *rand.Rand, depth int) {
	value := func(f protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
		switch empty.Interface().(type) {
		case protoreflect.Message:
			fillMessage(empty.Message(), r, depth+1)
			return empty
		case bool:
			return protoreflect.ValueOf(true)
		case string:
			return protoreflect.ValueOf("1")
		case []byte:
			return protoreflect.ValueOf([]byte("\xff"))
		}
		for _, one := range []any{
			int32(math.MinInt32), int64(math.MinInt64), uint32(math.MaxUint32), uint64(math.MaxUint64),
			float32(1), float64(1), protoreflect.EnumNumber(1),
		} {
			if fmt.Sprintf("%T", one) == fmt.Sprintf("%T", empty.Interface()) {
				return protoreflect.ValueOf(one)
			}
		}
		panic(f)
	}
	fields := m.Descriptor().Fields()
	for _, i := range r.Perm(fields.Len()) {
		switch f := fields.Get(i); {
		case f.Cardinality() != protoreflect.Required && (r.IntN(4) == 0 || depth > 1):
		case f.IsMap():
			entries := m.Mutable(f).Map()
			entries.Set(protoreflect.ValueOf(int32(1)).MapKey(), value(f, entries.NewValue()))
		case f.IsList():
			list := m.Mutable(f).List()
			list.Append(value(f, list.NewElement()))
			list.Append(list.Get(0))
		default:
			m.Set(f, value(f, m.NewField(f)))
		}
	}
}

// onlyValue returns a field's value, or the first element of its list, or the one entry of its map.
func onlyValue(m protoreflect.Message, f protoreflect.FieldDescriptor) any {
	switch v := m.Get(f); {
	case f.IsList():
		return v.List().Get(0).Interface()
	case f.IsMap():
		entry := dynamicpb.NewMessage(f.Message())
		v.Map().Range(func(key protoreflect.MapKey, value protoreflect.Value) bool {
			entry.Set(f.MapKey(), key.Value())
			entry.Set(f.MapValue(), value)
			return false
		})
		return entry
	default:
		return v.Interface()
	}
}

// scalarText returns the same text for equal values of different types.
func scalarText(v any) string {
	if b, ok := v.([]byte); ok {
		return string(b)
	}
	return strings.Replace(fmt.Sprint(v), "true", "1", 1)
}

// lostValue describes a written value that the reader has a field for, but did not get.
func lostValue(written, read protoreflect.Message) (problem string) {
	written.Range(func(wf protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		rf := read.Descriptor().Fields().ByNumber(wf.Number())
		if rf == nil {
			return true
		}
		if !read.Has(rf) || wf.IsList() && !rf.IsList() && !rf.IsMap() {
			problem = fmt.Sprintf("%s is lost", wf.FullName())
			return false
		}
		w, wIsMessage := onlyValue(written, wf).(protoreflect.Message)
		r, rIsMessage := onlyValue(read, rf).(protoreflect.Message)
		if got := scalarText(onlyValue(read, rf)); wIsMessage && rIsMessage {
			problem = lostValue(w, r)
		} else if wIsMessage || got != scalarText(onlyValue(written, wf)) {
			problem = fmt.Sprintf("%s reads as %s", wf.FullName(), got)
		}
		return problem == ""
	})
	return problem
}

// unreadableMessage searches for a message of one file that the other does not read correctly.
func unreadableMessage(t *testing.T, previous, next string, r *rand.Rand) string {
	var files []protoreflect.FileDescriptor
	for _, text := range []string{previous, next} {
		file, err := protodesc.NewFile(compileProto(t, text), nil)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	for i := range 10 * files[0].Messages().Len() {
		written := dynamicpb.NewMessage(files[0].Messages().Get(i / 10))
		fillMessage(written, r, 0)
		payload, err := proto.MarshalOptions{Deterministic: true}.Marshal(written)
		if err != nil {
			t.Fatal(err)
		}
		descriptor := files[1].Messages().ByName(written.Descriptor().Name())
		if descriptor == nil {
			return fmt.Sprintf("%s is missing", written.Descriptor().Name())
		}
		read := dynamicpb.NewMessage(descriptor)
		if err := proto.Unmarshal(payload, read); err != nil {
			return err.Error()
		}
		if problem := lostValue(written, read); problem != "" {
			return problem
		}
	}
	return ""
}

func TestAcceptedProtobufReadsOldData(t *testing.T) {
	var accepted, rejected, confirmed int
	for seed := range pairs(2000) {
		before, after := pairOfDice(seed)
		a, b := generateProto(before), generateProto(after)
		if a == b {
			continue
		}
		previous, next := mustParse(t, Protobuf, a), mustParse(t, Protobuf, b)
		problem := unreadableMessage(t, a, b, rand.New(rand.NewPCG(before.seed, 0)))
		switch {
		case CheckBackward(next, previous) != nil:
			rejected++
			confirmed += min(1, len(problem))
		case problem != "":
			t.Errorf("seed %d was accepted, but %s\nold: %s\nnew: %s", seed, problem, a, b)
		default:
			accepted++
		}
		if seed%20 == 0 {
			checkFixedPoints(t, next)
		}
	}
	checkShare(t, "accepted", accepted, accepted+rejected, 25)
	checkShare(t, "rejected", rejected, accepted+rejected, 25)
	checkShare(t, "rejections for which unreadable data was found", confirmed, rejected, 50)
}
