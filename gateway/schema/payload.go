package schema

import (
	"fmt"

	"troupe/gateway/schema/internal/avro"
	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsonschema"
	"troupe/gateway/schema/internal/jsontree"
	"troupe/gateway/schema/internal/protobuf"
)

// Decode returns a payload as one line of JSON. The payload is what follows the schema ID; for
// Protobuf it starts with the message indexes.
func (s *Schema) Decode(payload []byte) (json []byte, err error) {
	if len(payload) > MaxPayloadBytes {
		return nil, format.ErrPayloadSize
	}
	defer recoverError(&err)
	json, err = s.parsed.Decode(payload)
	if len(json) > MaxJSONBytes {
		return nil, format.ErrJSONSize
	}
	return json, err
}

// Encode appends the payload for a JSON value to dst, or returns an error that names the field at
// fault. For Protobuf, message is the full or short name of a message, or empty for the first.
func (s *Schema) Encode(dst, json []byte, message string) (out []byte, err error) {
	if len(json) > MaxJSONBytes {
		return nil, format.ErrJSONSize
	}
	if message != "" && s.typ != Protobuf {
		return nil, fmt.Errorf("only Protobuf schemas have messages to choose from, and this one is %s", s.typ)
	}
	defer recoverError(&err)
	switch p := s.parsed.(type) {
	case *avro.Schema:
		out, err = p.Encode(dst, json)
	case *protobuf.Schema:
		out, err = p.Encode(dst, json, message)
	case *jsonschema.Schema:
		out, err = p.Encode(dst, json)
	}
	if len(out)-len(dst) > MaxPayloadBytes {
		return nil, format.ErrPayloadSize
	}
	return out, err
}

// ValueBytes is about the most memory that Encode needs for each value in a document.
const ValueBytes = 256

// EncodingBytes estimates the memory that Encode needs for a document, beyond its input and output.
func EncodingBytes(json []byte) int {
	values, _ := jsontree.Measure(json)
	return (values + 1) * ValueBytes
}

// MessageOf returns the full name of the message in a Protobuf payload. It returns "" for other
// formats, and for invalid message indexes.
func (s *Schema) MessageOf(payload []byte) string {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return p.MessageOf(payload)
	}
	return ""
}

// StandardTimestamp converts the timestamps that Encode accepts, such as "2024-02-29 13:45:00+01", to
// the form of RFC 3339. It does not add a missing time zone, and returns any other text unchanged.
func StandardTimestamp(text string) string { return format.StandardTimestamp(text) }
