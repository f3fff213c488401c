package protobuf

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// Decode returns a payload in Protobuf's JSON mapping, with the schema's own field names. It
// includes fields that have their zero value, and omits fields that the schema lacks.
func (s *Schema) Decode(payload []byte) ([]byte, error) {
	descriptor, body, err := s.readIndexes(payload)
	if err != nil {
		return nil, err
	}
	m, types, err := s.newMessage(descriptor)
	if err != nil {
		return nil, err
	}
	estimate := sizeEstimate{types: types}
	if err := estimate.message(m.ProtoReflect().Descriptor(), body, 0); err != nil {
		return nil, err
	}
	if err := (proto.UnmarshalOptions{Resolver: types, AllowPartial: true}).Unmarshal(body, m); err != nil {
		return nil, messageError(descriptor, err)
	}
	options := protojson.MarshalOptions{Resolver: types, AllowPartial: true, UseProtoNames: true, EmitDefaultValues: true}
	text, err := options.Marshal(m)
	if err != nil {
		return nil, messageError(descriptor, err)
	}
	// The library varies its white space on purpose.
	var compact bytes.Buffer
	err = json.Compact(&compact, text)
	return compact.Bytes(), err
}

// Encode appends the indexes and the binary encoding of the named message to dst.
func (s *Schema) Encode(dst, text []byte, message string) ([]byte, error) {
	descriptor, err := s.findMessage(message)
	if err != nil {
		return nil, err
	}
	if err := jsontree.Check(text); err != nil {
		return nil, err
	}
	m, types, err := s.newMessage(descriptor)
	if err != nil {
		return nil, err
	}
	options := protojson.UnmarshalOptions{Resolver: types}
	if err = options.Unmarshal(text, m); err != nil {
		if tree, _ := jsontree.Parse(text); standardizeTimestamps(tree, m.ProtoReflect().Descriptor()) {
			err = options.Unmarshal(tree.Append(nil, false), m)
		}
	}
	if err != nil {
		return nil, messageError(descriptor, err)
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(s.appendIndexes(dst, descriptor), m)
}

// standardizeTimestamps applies format.StandardTimestamp to the Timestamps in the JSON of a message,
// and reports whether any changed.
func standardizeTimestamps(v *jsontree.Value, m message) (changed bool) {
	if m == nil {
		return false
	}
	if given := v.Text; m.FullName() == "google.protobuf.Timestamp" {
		v.Text = format.StandardTimestamp(given)
		return v.Text != given
	}
	for i, key := range v.Keys {
		f, values := cmp.Or(m.Fields().ByJSONName(key), m.Fields().ByTextName(key)), v.Items[i:i+1]
		switch {
		case f == nil:
			continue
		case f.IsMap():
			f, values = f.MapValue(), v.Items[i].Items
		case f.IsList():
			values = v.Items[i].Items
		}
		for _, value := range values {
			changed = standardizeTimestamps(value, f.Message()) || changed
		}
	}
	return changed
}

// messageError replaces the library's prefix, which ends in a varying kind of space.
func messageError(m protoreflect.MessageDescriptor, err error) error {
	text := strings.TrimSpace(strings.TrimPrefix(err.Error(), "proto:"))
	return errors.New(format.ClipTo(fmt.Sprintf("not a valid %s: %s", m.FullName(), text), 1000))
}
