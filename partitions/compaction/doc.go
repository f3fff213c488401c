// Package compaction computes and stores the compacted part of a partition. It has no clock,
// goroutine or lock, and reaches files only through the interfaces in files.go.
//
// Log entries are never rewritten. A Pass copies the records that survive into immutable compacted
// segments, a Manifest lists them, and the front of the log is then dropped as retention drops it.
//
// # Content
//
// From Manifest.Start to below Manifest.Through, the segments hold exactly:
//
//   - the newest record of each key, unless it is a tombstone below Manifest.Purged;
//   - every record without a key (an empty key is a key, and an empty value is not a tombstone);
//   - the last record, even if it is such a tombstone, so that readers always reach the end.
//
// Markers and aborted records do not count as records: the Log returns empty batches in their place.
// Committed records come out as plain ones, without a producer.
//
// This depends only on the committed log and on those offsets, not on earlier passes, clocks or
// settings. So all replicas compute the same records, a replica may skip passes, and any replica's
// segments can replace another's. Bytes and file boundaries may differ.
//
// # Shape
//
// Each batch begins where the previous one ended, and ends with a record. Released Go clients take a
// jump between batches for lost records, and empty batches have stalled some Kafka clients. There are
// two exceptions. A recorded gap (partitions.Gap) stays a jump. An empty batch (batch.Hole) covers
// removed offsets before such a gap, markers and aborted records after the last record, and runs of
// more than 2^31 removed offsets.
//
// # A pass
//
//  1. Read the old segments and the log, and find the newest record of each key (keys.go). A table
//     that outgrows its limit is split by hash into a temporary file and reduced part by part, so
//     memory is fixed and the input is read twice however many keys there are.
//  2. Read the input again and copy the selected records (selection.go, writer.go). A large segment
//     that loses nothing is kept as it is.
//  3. Read each new segment back. Its records must match those that were copied, and the count and
//     checksum of all keys and offsets must match step 1: a bug here would affect all replicas alike.
//
// Start reading at pass.go. The formats are drawn in segment.go and manifest.go.
package compaction
