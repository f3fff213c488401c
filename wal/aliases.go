package wal

import (
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
	"troupe/wal/internal/journal"
)

// Other packages use these names, which are defined in internal packages. To read the fields and
// methods of a type, pass its definition to go doc, as in `go doc ./wal/internal/format Slot`.

// AppendCheckpoint appends the bytes of a checkpoint file to dst and returns the result.
func AppendCheckpoint(dst []byte, owner id.Replica, c *partitions.Checkpoint) []byte {
	return format.AppendCheckpoint(dst, owner, c)
}

// ParseCheckpoint reads a checkpoint file of owner. Its errors unwrap to partitions.ErrDamaged or partitions.ErrNewer.
func ParseCheckpoint(b []byte, owner id.Replica) (*partitions.Checkpoint, error) {
	return format.ParseCheckpoint(b, owner)
}

// FrontSegments returns how many leading segments of a log lie entirely at or below its base, and
// so are leftovers of a DropFront. firsts are the first indices of all segments, ascending. The
// last segment is never counted. Logs that do not keep their segments in files call it too, so that
// they decide alike.
func FrontSegments(firsts []id.Index, base id.Index) int { return format.FrontSegments(firsts, base) }

// FrameOverhead is what a frame adds to its payload, in bytes.
const FrameOverhead = format.FrameOverhead

// Frame is a decoded frame. Its entry's payload shares memory with the bytes it was read from.
type Frame = format.Frame

// AppendFrame appends the frame of an entry in the log of owner to dst and returns the result.
func AppendFrame(dst []byte, owner id.Replica, e partitions.Entry, synced id.Index) []byte {
	return format.AppendFrame(dst, owner, e, synced)
}

// ParseFrame decodes a frame that fills b exactly. The error unwraps to partitions.ErrDamaged if b
// is not a frame of owner's log, and to partitions.ErrNewer if the checksum verifies but the
// version, type or flags are unknown.
func ParseFrame(b []byte, owner id.Replica) (Frame, error) { return format.ParseFrame(b, owner) }

// HardStateBytes is the size of a hard state file.
const HardStateBytes = format.HardStateBytes

// Slot is a replica's hard state together with what is known of its log.
type Slot = format.Slot

// Phase is the stage of a log's lifecycle. The values are stored on disk: never change one.
type Phase = format.Phase

// The phases.
const (
	// PhaseBegun: the log continues from a checkpoint.
	PhaseBegun = format.PhaseBegun
	// PhaseEmpty: the replica was created without a checkpoint and is waiting for its first
	// snapshot. Nothing is missing from such a log. In any other phase, a log without a checkpoint
	// has amnesia.
	PhaseEmpty = format.PhaseEmpty
	// PhaseInstalling: the snapshot at Durable replaces everything else in the directory: see install.go.
	PhaseInstalling = format.PhaseInstalling
)

// ParseSlots decodes a hard state file and returns the current slot. The error unwraps to
// partitions.ErrDamaged if no slot verifies or the file is truncated, and to partitions.ErrNewer if
// a valid slot has an unknown format.
func ParseSlots(b []byte) (Slot, error) { return format.ParseSlots(b) }

// ReadSlots is like ParseSlots, but also returns the position of a slot that is certainly durable
// and equal to the current one, or -1. That is certain only if the scratch slot is current and
// repeats another slot, because it is written after that slot's fsync has returned.
func ReadSlots(b []byte) (current Slot, durablePlace int, err error) { return format.ReadSlots(b) }

// NewestPlace returns which of the two fsynced positions of a hard state file holds the newer slot.
// The next write must go to the other one, or a torn write could destroy the only copy of the vote.
func NewestPlace(b []byte) int { return format.NewestPlace(b) }

// NewSlots returns the bytes of a hard state file with s in every slot.
func NewSlots(s Slot) []byte { return format.NewSlots(s) }

// Identity identifies the node and the cluster that a data directory belongs to.
type Identity = format.Identity

// ParseIdentity reads an identity file. Its errors unwrap to partitions.ErrDamaged or partitions.ErrNewer.
func ParseIdentity(b []byte) (Identity, error) { return format.ParseIdentity(b) }

// JournalState is what the identity file says about the commit journal. It is zero if the logs'
// own files hold everything that was acknowledged.
type JournalState = format.JournalState

// JournalRecord is one commit of one log.
type JournalRecord = format.JournalRecord

// JournalContents is what a commit journal holds.
type JournalContents = format.JournalContents

// JournalExtent is a range of bytes in a file of the journal.
type JournalExtent = format.JournalExtent

// JournalFiles returns the names of the journal's files within a data directory.
func JournalFiles() [2]string { return format.JournalFiles() }

// ParseJournal reads the two files of a commit journal. A missing file is nil. The records share
// memory with the files.
func ParseJournal(state JournalState, files [2][]byte) *JournalContents {
	return format.ParseJournal(state, files)
}

// Registration is the register's record of one replica id.
type Registration = format.Registration

// ParseRegister decodes a register. If the error unwraps to partitions.ErrDamaged, it still returns
// the valid records, but some are missing. The only other error is partitions.ErrNewer.
func ParseRegister(b []byte) ([]Registration, error) { return format.ParseRegister(b) }

// SegmentRepair fills the holes of one segment. It makes all decisions about which entry may go
// where, so logs that do not keep their segments in files use it too.
type SegmentRepair = format.SegmentRepair

// NewSegmentRepair finds the holes in a segment. want is the first index of the next segment. The
// only error is partitions.ErrNewer.
func NewSegmentRepair(owner id.Replica, s SegmentBytes, want id.Index) (*SegmentRepair, error) {
	return format.NewSegmentRepair(owner, s, want)
}

// KnownTerms is what is known about a log's terms from the entries outside its holes.
type KnownTerms = format.KnownTerms

// ErrRange means that the log does not hold the requested entries, or entries passed to Fill are not in a
// hole.
var ErrRange = format.ErrRange

// SegmentBytes is a segment file in memory: its first index, from the file name, and its content.
type SegmentBytes = format.SegmentBytes

// Known is what a replica's other files record about its log.
type Known = format.Known

// Verdict is the result of Survey.
type Verdict = format.Verdict

// Survey decides which entries of a log to accept after a crash. segments are the log's last
// segments, in order, starting with one that begins at or below the durable index + 1. Logs that do
// not keep their segments in files call it too, so that they decide alike.
// The only error is partitions.ErrNewer.
func Survey(owner id.Replica, segments []SegmentBytes, known Known) (Verdict, error) {
	return format.Survey(owner, segments, known)
}

// AppendEntry appends to dst the bytes of one entry in a segment file: the length prefix, then the
// frame. They match what tidwall writes, for callers that build segments without it.
func AppendEntry(dst []byte, owner id.Replica, e partitions.Entry, synced id.Index) []byte {
	return format.AppendEntry(dst, owner, e, synced)
}

// ErrAlone means that a syncfs was declined, and each file needs its own fsync. It does not imply
// that anything is wrong with the files. Steps may return it for a StepSyncAll.
var ErrAlone = fsys.ErrAlone

// ErrLocked means that another process, or another part of this one, has the data directory open.
var ErrLocked = fsys.ErrLocked

// ErrOwner means that this process cannot access a file in the data directory, usually because another
// user owns it.
var ErrOwner = fsys.ErrOwner

// Steps intercepts every storage operation of a data directory. The simulator uses it to count steps,
// fail them, and crash a broker in the middle of one. The files are still real.
type Steps = fsys.Steps

// Step is one storage operation. Creating a file is not a step of its own, because a write to the
// file or an fsync of its directory always follows. Neither is removing the unfinished files that a
// crash left.
type Step = fsys.Step

// The kinds of steps.
const (
	StepWrite         = fsys.StepWrite         // to a file
	StepSync          = fsys.StepSync          // of a file
	StepSyncDirectory = fsys.StepSyncDirectory // of the names in a directory
	StepSyncAll       = fsys.StepSyncAll       // of everything in the data directory; only with directory.Options.SyncAllFrom
	StepRename        = fsys.StepRename        // of a file, or of a replica's directory
	StepTruncate      = fsys.StepTruncate      // of a file
	StepOpenTail      = fsys.StepOpenTail      // opens the segments in a directory for appending
	StepAppend        = fsys.StepAppend        // to the last segment; fsyncs full segments and starts new ones
	StepSyncTail      = fsys.StepSyncTail      // of the last segment
	StepCloseTail     = fsys.StepCloseTail     // makes the last segment durable; do must be called, or its descriptor stays open
	StepWriteback     = fsys.StepWriteback     // of a file's dirty pages from At; makes nothing durable, and its error counts as a failed fsync
)

// JournalStats describes the work of the commit journal since the directory was opened.
type JournalStats = journal.Stats

// ErrRemoved means that the replica was removed permanently. Its id is never reused.
var ErrRemoved = format.ErrRemoved
