// Package protocol encodes and decodes Troupe's native client protocol. The protocol sends msgpack
// frames over TCP, and has one request and one response message per API and one table of error
// codes. Both gateway and gateway/client use this package.
//
// It uses no socket, clock or broker, and never decodes without a schema. docs/reference/PROTOCOL.md is the
// reference for clients in other languages; a test checks it against the codec.
//
// Invariants:
//   - guard validates the whole frame before the msgpack library sees any of it. Depth, counts and
//     the number of elements are bounded, and there are no trailing bytes, so decoding can neither
//     recurse nor allocate without bound.
//   - Decoding copies only strings. Batches, and the keys and values of records, are slices of the
//     frame, so the receiver must not reuse a frame's memory while a message decoded from it is in
//     use.
//   - Encoding does not copy batches: a Frame is a list of slices, ready for writev.
//   - Unknown keys are ignored, and a nil value counts as a missing key. A missing key that has no
//     default, or a value of the wrong type, causes an error that names the key.
//
// Start with frame.go. layout.go and ping.go show how a message is declared, produce.go shows a
// handwritten codec, and guard.go has the validation.
package protocol
