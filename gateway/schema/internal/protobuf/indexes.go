package protobuf

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"troupe/gateway/schema/internal/format"
)

// A payload starts with the path to its message, as zigzag varints:
//
//	+-------+-------------------+---------------------------+-----+---------+
//	| count | index in the file | index within that message | ... | message |
//	+-------+-------------------+---------------------------+-----+---------+
//
// A count of 0 is short for the file's first message.

// ErrCounting is documented as schema.ErrMapEntries.
var ErrCounting = errors.New("the writer counts map entries in another way")

var (
	errIndexes    = errors.New("the payload does not start with valid message indexes")
	errNoMessages = errors.New("the schema defines no message")
)

// readIndexes returns the message that a payload selects, and the bytes of that message.
func (s *Schema) readIndexes(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
	messages := s.file.Messages()
	if messages.Len() == 0 {
		return nil, nil, errNoMessages
	}
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 || count > format.MaxDepth {
		return nil, nil, errIndexes
	}
	payload = payload[n:]
	m := messages.Get(0)
	for range count {
		i, n := binary.Varint(payload)
		if n <= 0 {
			return nil, nil, errIndexes
		}
		var err error
		if m, err = s.messageAt(messages, i); err != nil {
			return nil, nil, err
		}
		payload, messages = payload[n:], m.Messages()
	}
	return m, payload, nil
}

// Counting says which map entries an index counts.
type Counting uint8

// Package schema documents these.
const (
	CountWritten Counting = iota
	CountAll
	CountNone
)

// WithCounting returns the schema with another rule for reading indexes.
func (s *Schema) WithCounting(c Counting) *Schema {
	other := *s
	other.counting = c
	return &other
}

// counted yields the messages that have an index, with that index.
func (s *Schema) counted(messages protoreflect.MessageDescriptors, c Counting) iter.Seq2[int64, message] {
	return func(yield func(int64, message) bool) {
		var index int64
		for i := range messages.Len() {
			if m := messages.Get(i); !m.IsMapEntry() || c == CountAll || c == CountWritten && s.spelled[slotOf(m)] {
				if !yield(index, m) {
					return
				}
				index++
			}
		}
	}
}

// declaredAt returns the message with an index, or nil. A map entry is never a record's type.
func (s *Schema) declaredAt(messages protoreflect.MessageDescriptors, index int64, c Counting) message {
	for i, m := range s.counted(messages, c) {
		if i == index && !m.IsMapEntry() {
			return m
		}
	}
	return nil
}

// messageAt returns the message that an index selects. If it selects none, the writer may count in
// another way. That is tolerated unless some index has different meanings for writer and reader.
func (s *Schema) messageAt(messages protoreflect.MessageDescriptors, index int64) (message, error) {
	if m := s.declaredAt(messages, index, s.counting); m != nil {
		return m, nil
	}
	m := cmp.Or(s.declaredAt(messages, index, CountAll), s.declaredAt(messages, index, CountNone))
	if m == nil {
		return nil, fmt.Errorf("the schema has no message with index %d", index)
	}
	for i, declared := range s.counted(messages, CountNone) {
		if other := messages.Get(int(i)); other != declared && !other.IsMapEntry() {
			return nil, fmt.Errorf("index %d selects no message in %s: %w", index, m.FullName().Parent(), ErrCounting)
		}
	}
	return m, nil
}

// declaredMessages returns the messages other than map entries.
func declaredMessages(messages protoreflect.MessageDescriptors) (list []protoreflect.MessageDescriptor) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			list = append(list, m)
		}
	}
	return list
}

// allMessages returns the declared messages, each followed by those nested in it.
func allMessages(messages protoreflect.MessageDescriptors) (list []protoreflect.MessageDescriptor) {
	for _, m := range declaredMessages(messages) {
		list = append(append(list, m), allMessages(m.Messages())...)
	}
	return list
}

func (s *Schema) appendIndexes(dst []byte, m protoreflect.MessageDescriptor) []byte {
	var path []int64
	for ok := true; ok; m, ok = m.Parent().(protoreflect.MessageDescriptor) {
		index := int64(m.Index())
		if parent, nested := m.Parent().(message); nested {
			for i, sibling := range s.counted(parent.Messages(), CountWritten) {
				if sibling == m {
					index = i
				}
			}
		}
		path = append(path, index)
	}
	if len(path) == 1 && path[0] == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(path)))
	for _, i := range slices.Backward(path) {
		dst = binary.AppendVarint(dst, i)
	}
	return dst
}

// Messages returns the full names of the file's messages, in the order of declaration.
func (s *Schema) Messages() (names []string) {
	for _, m := range allMessages(s.file.Messages()) {
		names = append(names, string(m.FullName()))
	}
	return names
}

// MessageOf returns the full name of the message that a payload selects, or "".
func (s *Schema) MessageOf(payload []byte) string {
	m, _, err := s.readIndexes(payload)
	if err != nil {
		return ""
	}
	return string(m.FullName())
}

// findMessage returns the message with a full name, or the only one whose name ends so. The empty
// name means the first message.
func (s *Schema) findMessage(name string) (protoreflect.MessageDescriptor, error) {
	switch {
	case s.file.Messages().Len() == 0:
		return nil, errNoMessages
	case name == "":
		return s.file.Messages().Get(0), nil
	}
	name = strings.TrimPrefix(name, ".")
	var matches []protoreflect.MessageDescriptor
	for _, m := range allMessages(s.file.Messages()) {
		if string(m.FullName()) == name {
			return m, nil
		}
		if strings.HasSuffix(string(m.FullName()), "."+name) {
			matches = append(matches, m)
		}
	}
	switch len(matches) {
	case 0:
		return nil, fmt.Errorf("the schema has no message %q; it has %s",
			format.Clip(name), format.ClipTo(strings.Join(s.Messages(), ", "), 500))
	case 1:
		return matches[0], nil
	}
	return nil, fmt.Errorf("%q can mean %s or %s: give the full name", name, matches[0].FullName(), matches[1].FullName())
}
