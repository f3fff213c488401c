package protobuf

import (
	"slices"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// A map field has an entry message, which is nested beside the declared messages. A descriptor lists
// it, and Java's serializer spells it out, but "map<K, V>" hides it. A record names its message by
// position in the registered schema, so the spelling is part of a schema's meaning wherever an entry
// precedes a declared message. All other entries are rendered as maps.

// slot is the place of a nested message in a descriptor.
type slot struct {
	parent protoreflect.FullName
	index  int
}

func slotOf(m message) slot { return slot{m.FullName().Parent(), m.Index()} }

func isEntry(m *descriptorpb.DescriptorProto) bool { return m.GetOptions().GetMapEntry() }

func eachMessage(file *descriptorpb.FileDescriptorProto,
	visit func(protoreflect.FullName, *descriptorpb.DescriptorProto)) {
	_ = walk.DescriptorProtos(file, func(name protoreflect.FullName, element proto.Message) error {
		if m, ok := element.(*descriptorpb.DescriptorProto); ok {
			visit(name, m)
		}
		return nil
	})
}

// leadingEntries returns the map entries that precede a declared message.
func leadingEntries(file *descriptorpb.FileDescriptorProto) map[slot]*descriptorpb.DescriptorProto {
	entries := map[slot]*descriptorpb.DescriptorProto{}
	eachMessage(file, func(name protoreflect.FullName, m *descriptorpb.DescriptorProto) {
		followed := false
		for i, nested := range slices.Backward(m.NestedType) {
			if !isEntry(nested) {
				followed = true
			} else if followed {
				entries[slot{name, i}] = nested
			}
		}
	})
	return entries
}

// markMapEntries interprets the map_entry options of a parsed text, and returns their messages.
func markMapEntries(file *descriptorpb.FileDescriptorProto) map[*descriptorpb.DescriptorProto]bool {
	marked := map[*descriptorpb.DescriptorProto]bool{}
	eachMessage(file, func(_ protoreflect.FullName, m *descriptorpb.DescriptorProto) {
		options := m.GetOptions().GetUninterpretedOption()
		i := slices.IndexFunc(options, func(o *option) bool {
			return len(o.Name) == 1 && o.Name[0].GetNamePart() == "map_entry"
		})
		if i >= 0 {
			m.Options.MapEntry = proto.Bool(options[i].GetIdentifierValue() == "true")
			m.Options.UninterpretedOption = slices.Delete(options, i, i+1)
			marked[m] = true
		}
	})
	return marked
}

// renderSpelled renders a file with some of its entries spelled out. Meanwhile it disguises them as
// ordinary messages, so the file must not be shared yet.
func renderSpelled(file linker.Result, spelled map[slot]bool) string {
	disguise := &descriptorpb.MessageOptions{UninterpretedOption: []*option{{
		Name: []*descriptorpb.UninterpretedOption_NamePart{
			{NamePart: proto.String("map_entry"), IsExtension: proto.Bool(false)},
		},
		IdentifierValue: proto.String("true"),
	}}}
	for at, entry := range leadingEntries(file.FileDescriptorProto()) {
		if options := entry.Options; spelled[at] {
			entry.Options = disguise
			defer func() { entry.Options = options }()
		}
	}
	return render(file, fullNames)
}

// moveHiddenEntries moves the entries that are not spelled out behind their siblings, so that a
// descriptor has the positions of the text.
func moveHiddenEntries(file *descriptorpb.FileDescriptorProto, spelled map[slot]bool) {
	eachMessage(file, func(name protoreflect.FullName, m *descriptorpb.DescriptorProto) {
		var counted, hidden []*descriptorpb.DescriptorProto
		for i, nested := range m.NestedType {
			if isEntry(nested) && !spelled[slot{name, i}] {
				hidden = append(hidden, nested)
			} else {
				counted = append(counted, nested)
			}
		}
		m.NestedType = append(counted, hidden...)
	})
}

// HasLeadingMaps reports whether the position of a message depends on how maps are spelled.
func (s *Schema) HasLeadingMaps() bool { return len(leadingEntries(s.file.FileDescriptorProto())) > 0 }
