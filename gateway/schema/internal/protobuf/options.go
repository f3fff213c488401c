package protobuf

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

type option = descriptorpb.UninterpretedOption

// element is a part of a descriptor that can have options.
type element struct {
	protoreflect.Message
	scope protoreflect.FullName // in which its names resolve
}

// elementsOf returns a file's elements, in an order that compiling does not change.
func elementsOf(file *descriptorpb.FileDescriptorProto) []element {
	all := []element{{file.ProtoReflect(), protoreflect.FullName(file.GetPackage())}}
	_ = walk.DescriptorProtos(file, func(name protoreflect.FullName, e proto.Message) error {
		all = append(all, element{e.ProtoReflect(), name.Parent()})
		if m, ok := e.(*descriptorpb.DescriptorProto); ok {
			for _, r := range m.ExtensionRange {
				all = append(all, element{r.ProtoReflect(), name})
			}
		}
		return nil
	})
	return all
}

func (e element) optionsField() field { return e.Descriptor().Fields().ByName("options") }

func (e element) uninterpreted() []*option {
	options := e.Get(e.optionsField()).Message().Interface()
	return options.(interface{ GetUninterpretedOption() []*option }).GetUninterpretedOption()
}

func (e element) setUninterpreted(list []*option) {
	if len(list) == 0 && len(e.uninterpreted()) == 0 {
		return
	}
	options := e.Mutable(e.optionsField()).Message()
	f := options.Descriptor().Fields().ByName("uninterpreted_option")
	options.Clear(f)
	for _, o := range list {
		options.Mutable(f).List().Append(protoreflect.ValueOfMessage(o.ProtoReflect()))
	}
}

// resolver reports whether a name that is used in a scope is declared. It may qualify the name.
type resolver func(scope protoreflect.FullName, name *string) bool

// takeUnknownOptions removes and returns the options that are neither standard nor an extension that
// resolve finds. parsed is nil if the element does not come from a text.
func (e element) takeUnknownOptions(resolve resolver, parsed parser.Result) (unknown []*option) {
	var known []*option
	for _, o := range e.uninterpreted() {
		if e.knows(o, resolve) {
			known = append(known, o)
			continue
		}
		if o.AggregateValue != nil && parsed != nil {
			fields, _ := parsed.OptionNode(o).GetValue().Value().([]*ast.MessageFieldNode)
			o.AggregateValue = proto.String(literalFields(fields))
		}
		unknown = append(unknown, o)
	}
	e.setUninterpreted(known)
	return unknown
}

func (e element) knows(o *option, resolve resolver) bool {
	for i, part := range o.Name {
		switch name := part.GetNamePart(); {
		case part.GetIsExtension():
			if !resolve(e.scope, part.NamePart) {
				return false
			}
		case i > 0, name == "default", name == "json_name":
		case e.optionsField().Message().Fields().ByName(protoreflect.Name(name)) == nil:
			return false
		}
	}
	return true
}

// unknownOptions has the options that the compiler must not see, for each element of a file.
type unknownOptions [][]*option

// restore puts the options into the compiled file, where the printer finds them.
func (u unknownOptions) restore(file *descriptorpb.FileDescriptorProto) {
	for i, e := range elementsOf(file) {
		e.setUninterpreted(u[i])
	}
}

// literalFields renders the fields of a message literal in one of their many equivalent spellings,
// because clients print a schema in their own way before they look it up.
func literalFields(fields []*ast.MessageFieldNode) string {
	values := map[string][]string{}
	for _, f := range fields {
		items, isList := f.Val.Value().([]ast.ValueNode)
		if !isList {
			items = []ast.ValueNode{f.Val}
		}
		for _, item := range items {
			values[f.Name.Value()] = append(values[f.Name.Value()], literal(item))
		}
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := strings.Join(values[name], ", ")
		if len(values[name]) > 1 {
			value = "[" + value + "]"
		}
		parts = append(parts, name+": "+value)
	}
	return strings.Join(parts, ", ")
}

func literal(node ast.ValueNode) string {
	switch v := node.Value().(type) {
	case []*ast.MessageFieldNode:
		return "{ " + literalFields(v) + " }"
	case string:
		return strconv.Quote(v)
	case float64:
		return strings.ToLower(strings.ReplaceAll(fmt.Sprint(v), "+", "")) // as in 1e21 and inf
	default:
		return fmt.Sprint(v)
	}
}
