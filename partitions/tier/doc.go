// Package tier defines how a partition's old records are stored in a bucket. It does no I/O.
//
// There is one boundary, the tier end (State.End). Offsets below it are read from the bucket, and
// all others from the log. The leader uploads a segment and a Manifest that lists all segments, and
// then appends a State that names the manifest. Each replica trims its log once it has applied that
// entry and saved a checkpoint. Segments have the format of package compaction, keep every record,
// and have no markers or aborted records.
//
// # Invariants
//   - Every committed record from the log start on is in the log of a quorum, or in a segment of
//     the committed manifest.
//   - An object is written once, and its key is never used again (see Name). So a write or a delete
//     that takes effect late harms nothing, and an object that is garbage stays garbage.
//   - A manifest has the segments of the previous one, except for some below the log start, and at
//     most one more. Only an adoption or a repair departs from that.
//   - Only the bucket's owner changes it (owner.go).
//   - A leader deletes a segment unasked only if it has expired from a committed manifest, or if this
//     owner wrote it and the partition holds its records.
//   - Nothing is cached or served before its checksum is verified.
//
// Start reading at state.go. view.go has the read path, and listing.go compares the bucket with a
// manifest.
package tier
