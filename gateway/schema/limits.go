package schema

import "troupe/gateway/schema/internal/format"

// Limits. Exceeding one gives an error that wraps ErrLimit, or an Incompatibility in a check.
const (
	// MaxTextBytes limits the text of one schema, as given and as rendered.
	MaxTextBytes = 1 << 20
	// MaxReferences limits the schemas that one schema refers to, directly or indirectly.
	MaxReferences = 100
	// MaxTotalBytes limits the text of a schema together with that of its references.
	MaxTotalBytes = 8 << 20
	// MaxDepth limits the nesting of a schema's text, of a payload, and of JSON to encode.
	MaxDepth = format.MaxDepth
	// MaxSubschemas limits the objects and booleans in a JSON Schema and its references.
	MaxSubschemas = format.MaxSubschemas
	// MaxPayloadBytes limits a payload that is decoded or encoded.
	MaxPayloadBytes = format.MaxPayloadBytes
	// MaxJSONBytes limits the JSON form of a payload.
	MaxJSONBytes = format.MaxJSONBytes
	// MaxValues limits the values in a payload or in JSON to encode, at all levels together.
	MaxValues = format.MaxValues
)
