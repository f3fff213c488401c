// Package shape checks the lengths and counts in a Kafka request against a description of its fields,
// without allocating. A decoder can then trust them.
package shape
