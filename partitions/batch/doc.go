// Package batch parses, validates, stamps and builds record batches, the unit in which records are
// sent, stored and served. The format is Kafka's RecordBatch v2 (magic 2), for which every language
// has tools. A batch stays as its producer built it, from the client to the disk and back: its
// compression, checksum and sequence numbers are preserved. It is rewritten, by a Transcoder, only
// for a topic that prescribes a codec.
//
// The package imports no package of Troupe but partitions/id, and has no clock, goroutine or lock.
// Its results depend only on its input. Per-record operations (Append, and walking an uncompressed
// body) do not allocate.
//
// Invariants:
//   - Decode succeeds on every batch that Validate accepts.
//   - The checksum does not cover the base offset and the term. Stamp changes no other byte, so the
//     leader never touches a producer's records.
//   - No input makes a reader use more memory than the input's size plus the limit it was given.
//
// Start reading at header.go, which shows the layout; then record.go, validate.go and builder.go.
package batch
