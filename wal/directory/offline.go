package directory

import (
	"troupe/wal"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/offline"
)

// Other packages use these names of wal/internal/offline, whose documentation has their fields and methods.

// CompactedFound describes the compacted segments of a replica that was inspected offline.
type CompactedFound = offline.CompactedFound

// CompactedBatch is an intact batch of a compacted segment or, with a nil Batch, damaged bytes.
type CompactedBatch = offline.CompactedBatch

// CompactedLoss is what a repair does with the compacted segments of a replica.
type CompactedLoss = offline.CompactedLoss

// Position is a byte range in a segment.
type Position = offline.Position

// Stretch is one item of a dump: a frame that verifies or, if Bad is set, corrupt bytes in place of
// the entries from Index on.
type Stretch = offline.Stretch

// Health classifies the condition of a log. Higher values are worse.
type Health = offline.Health

// The Health values.
const (
	HealthWhole = offline.HealthWhole
	HealthTorn  = offline.HealthTorn  // an unacknowledged operation was interrupted; opening truncates or finishes it
	HealthSpare = offline.HealthSpare // a checkpoint does not verify, but an older one and the entries after it give the same state
	HealthHole  = offline.HealthHole  // entries or compacted records are missing: partitions.DamageHole
	HealthNewer = offline.HealthNewer // written by a newer Troupe
)

// CheckpointFound is one checkpoint file.
type CheckpointFound = offline.CheckpointFound

// Inspection is the result of inspecting one replica's log offline.
type Inspection = offline.Inspection

// ErrBeyondRepair means that even accepting the loss would not make the log usable. The wrapping
// error says why, and what to do.
var ErrBeyondRepair = offline.ErrBeyondRepair

// ErrHasPeers means that the loss is not accepted, because a running broker can fetch the lost data
// from other replicas. It is always combined with ErrBeyondRepair.
var ErrHasPeers = offline.ErrHasPeers

// Hole is a range of lost entries and their offsets.
type Hole = offline.Hole

// Loss describes what a repair must give up. The package comment explains why no offset is reused.
type Loss = offline.Loss

// ErrNoData means that a path is neither a data directory nor a replica's directory.
var ErrNoData = offline.ErrNoData

// Offline is a data directory, or one replica's directory, on which no broker is running. Its logs
// can be inspected, and repaired unless it was opened with OpenReadOnly.
type Offline = offline.Offline

// Stored is one replica's directory.
type Stored = offline.Stored

// Repaired describes what a repair did.
type Repaired = offline.Repaired

// OpenOffline locks path and lists its replicas. path is a data directory, or a replica's directory
// inside or outside one. It returns ErrLocked while a broker is running on it, and ErrNoData if it
// is neither.
func OpenOffline(path, holder string) (*Offline, error) {
	return offline.Open(fsys.Disk{}, wal.OfflineLogs{}, path, holder, false)
}

// OpenReadOnly is OpenOffline for inspection only. It writes nothing, not even the lock file, so it
// works on a snapshot or a read-only mount. Several readers may have a directory open at once.
func OpenReadOnly(path string) (*Offline, error) {
	return offline.Open(fsys.Disk{}, wal.OfflineLogs{}, path, "", true)
}
