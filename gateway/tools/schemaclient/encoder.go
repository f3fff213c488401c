package schemaclient

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/schema"
	"troupe/gateway/schema/wire"
)

// An Encoder converts JSON to the bytes that Confluent's serializers write. It is safe for concurrent use.
type Encoder struct {
	// Version is the version whose schema it uses.
	Version *Version

	schema  *schema.Schema
	message string
}

// NewEncoder returns an encoder for a version of a subject. message selects a Protobuf message by its
// full or short name; "" is the first one.
func NewEncoder(ctx context.Context, c *Client, subject string, version int, message string) (*Encoder, error) {
	v, err := c.Version(ctx, subject, version, false)
	if err != nil {
		return nil, err
	}
	s, _, err := c.compile(ctx, &v.Schema)
	if err != nil {
		return nil, fmt.Errorf("subject %q version %d: %w", subject, v.Version, err)
	}
	matches := func(name string) bool { return strings.HasSuffix("."+name, "."+strings.TrimPrefix(message, ".")) }
	switch {
	case message != "" && s.Type() != schema.Protobuf:
		return nil, fmt.Errorf("subject %q has the type %s, and only PROTOBUF has messages", subject, s.Type())
	case message != "" && !slices.ContainsFunc(s.Messages(), matches):
		return nil, fmt.Errorf("subject %q has no message %q; its messages are %s", subject, message,
			strings.Join(s.Messages(), ", "))
	}
	return &Encoder{Version: v, schema: s, message: message}, nil
}

// Encode returns the schema ID prefix and the encoded JSON document.
func (e *Encoder) Encode(json []byte) ([]byte, error) { return e.EncodeAs(json, "") }

// EncodeAs is like Encode, but uses the given Protobuf message unless NewEncoder was given one.
func (e *Encoder) EncodeAs(json []byte, message string) ([]byte, error) {
	if e.message != "" || e.schema.Type() != schema.Protobuf {
		message = e.message
	}
	return e.schema.Encode(wire.AppendPrefix(make([]byte, 0, wire.PrefixBytes+len(json)), int32(e.Version.ID)), json, message)
}

// EncodeKey is like EncodeAs, but also accepts a string without its quotes.
func (e *Encoder) EncodeKey(text []byte, message string) ([]byte, error) {
	encoded, err := e.EncodeAs(text, message)
	if err != nil {
		quoted, _ := json.Marshal(string(text)) // cannot fail
		if encoded, textErr := e.Encode(quoted); textErr == nil {
			return encoded, nil
		}
	}
	return encoded, err
}
