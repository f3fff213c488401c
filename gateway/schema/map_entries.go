package schema

import "troupe/gateway/schema/internal/protobuf"

// MapEntries says which entry messages of Protobuf maps the writer of a payload has counted in the
// index of a nested message. Nothing in the payload tells.
type MapEntries uint8

const (
	// WrittenMapEntries counts those that the schema's text spells out, as Encode and Confluent's
	// Java serializer do.
	WrittenMapEntries = MapEntries(protobuf.CountWritten)
	// AllMapEntries counts as protoc does.
	AllMapEntries = MapEntries(protobuf.CountAll)
	// NoMapEntries counts only declared messages.
	NoMapEntries = MapEntries(protobuf.CountNone)
)

// ErrMapEntries is wrapped by the error for a payload whose writer has evidently counted other map
// entries than the reader, so that its other payloads can be misread.
var ErrMapEntries = protobuf.ErrCounting

// Counting returns the schema with another rule for Decode and MessageOf.
func (s *Schema) Counting(entries MapEntries) *Schema {
	if p, ok := s.parsed.(*protobuf.Schema); ok {
		return &Schema{typ: s.typ, text: s.text, parsed: p.WithCounting(protobuf.Counting(entries))}
	}
	return s
}

// HasLeadingMaps reports whether a Protobuf schema has a map before a nested message. Only then does
// MapEntries matter, and only then can Normalized have other message indexes than Text.
func (s *Schema) HasLeadingMaps() bool {
	p, ok := s.parsed.(*protobuf.Schema)
	return ok && p.HasLeadingMaps()
}
