// Package keyindex finds the records of a key in a partition. It has no clock, goroutine or lock, and reaches
// files only through partitions.KeyFiles.
//
// Each replica derives its own index from its committed log. The index is never replicated or backed up.
//
// # Pairs and runs
//
// A record with a key gives a pair: the key's hash and the record's offset. A record with the header IDHeader
// gives a second one. A Run holds the pairs of a span of offsets, in memory or sorted in a file (run_file.go).
// An Index says which run answers for which offsets. A new run replaces whatever answered for its span, so
// building, merging, repairing and following a compaction pass are one operation: Index.With.
//
// # Invariants
//
//   - A run has the pairs of every record in its span that the log still has. It may have more, because
//     compaction and trims only remove records. A reader therefore reads each hit, and compares the real key.
//   - Offsets without a run are unknown, never empty. A read needs runs from the log start on, without a hole.
//   - Runs never change, so an Index is a consistent view for a background job.
//   - Opening a log can undo history: its end may be lost, and a repair may bring back compacted records. Load
//     durably removes the files that this could make incomplete, before the log changes again.
//
// # Conditional appends
//
// A leader looks a key up as of some position in its log, and must then know that no record of that key follows,
// committed or not. Recent holds the hashes of those records. Package actors/internal/keys has the protocol.
//
// Start reading at index.go, then scan.go, merge.go and reader.go.
package keyindex
