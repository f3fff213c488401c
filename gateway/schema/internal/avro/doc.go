// Package avro parses Avro schemas, renders them, checks their compatibility, and converts Avro's
// binary encoding to and from JSON.
//
// Compatibility verdicts are those of Apache Avro's Java implementation, except that logical
// types must agree too.
//
// The JSON form is Avro's JSON encoding, with two changes for readability. Logical types are
// spelled out (logical.go). A union's value is wrapped as {"branch": value} only where the bare value
// would be ambiguous (union.go). The encoder also accepts wrapped values and raw times everywhere.
package avro
