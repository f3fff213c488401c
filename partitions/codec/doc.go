// Package codec encodes and decodes commands, snapshots and requests. One function lists a value's
// fields and serves both directions, so the encoder and the decoder cannot disagree.
//
// Numbers are varints, and lists and strings are length-prefixed. The encoding is canonical: equal
// values have equal bytes, and any longer form of a value is rejected. So decoding and encoding
// again gives the same bytes.
package codec
