package schema

import (
	"crypto/sha256"
	"fmt"

	"troupe/gateway/schema/internal/avro"
	"troupe/gateway/schema/internal/jsontree"
	"troupe/gateway/schema/internal/protobuf"
)

// Fingerprint identifies a schema however a client has printed it. Numbers count by value, Avro types
// whether they are inline or referenced, and Protobuf messages with their indexes. It may change
// between releases, so it must not be stored.
type Fingerprint struct {
	// Unordered ignores the orders that Schema.Normalized ignores.
	Unordered [sha256.Size]byte
	// Ordered also covers the order of a JSON Schema's keys.
	Ordered [sha256.Size]byte
}

// Fingerprint returns the schema's fingerprint.
func (s *Schema) Fingerprint() (f Fingerprint) {
	switch p := s.parsed.(type) {
	case *avro.Schema:
		f.Unordered = sha256.Sum256(p.Canonical())
	case *protobuf.Schema:
		f.Unordered = sha256.Sum256(p.Canonical())
	default:
		f, _ = JSONFingerprint(s.text) // It parsed before.
		return f
	}
	f.Ordered = f.Unordered
	return f
}

// JSONFingerprint returns the fingerprint of a JSON Schema, without the cost of compiling it.
func JSONFingerprint(text string) (Fingerprint, error) {
	tree, err := jsontree.Parse([]byte(text))
	if err != nil {
		return Fingerprint{}, fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	tree = tree.MapNumbers(jsontree.CanonicalNumber)
	return Fingerprint{sha256.Sum256(tree.Append(nil, true)), sha256.Sum256(tree.Append(nil, false))}, nil
}
