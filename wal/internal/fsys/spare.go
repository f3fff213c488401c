package fsys

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/wal/internal/format"
)

// The spare file reserves space in case another program fills the disk completely. The broker's own
// writes stop earlier (partitions.Reserve), but freeing space itself takes space: a new log start
// is an entry, so is a leader's election, a base is written before the segments that it replaces
// are removed, and every start stores a new incarnation. Each of these writes first truncates the
// spare, immediately and on the same goroutine, so that another writer is unlikely to take the
// space.
//
// While the commit journal is in use, the file is larger by as much as logs may defer. A replay on a
// full disk gets that space.
//
// The file is never read, and may be missing or have any size. Nothing depends on its state after a
// crash.
const (
	SpareBytes = 1 << 20
	// scarceBytes is the free space below which a log preallocates space for its next entries when
	// it opens its tail. Above it, the spare is restored to its full size.
	scarceBytes = 4 << 20
	// StartBytes is enough for the new identity and register at startup, and for hard states.
	StartBytes = 64 << 10
	// TailBytes is enough for about 60 entries without records.
	TailBytes = 4096
	// RewriteBytes is added to the spare on Btrfs, where overwriting takes space. A log whose write has
	// failed rewrites its unsynced entries when it opens.
	RewriteBytes = 4 << 20
	// MaxDeferredTotal bounds the memory for the deferred frames of all logs, and so the space that is
	// reserved for them. The size of one journal file bounds it too.
	MaxDeferredTotal = 32 << 20
)

// Spare is the spare file of one data directory. A nil *spare has no space to give.
type Spare struct {
	path     string
	scarce   atomic.Bool // less than scarceBytes was free at the last measurement
	refused  atomic.Bool // a write found the disk full, and no probe has succeeded since
	rewrites int64       // 0 or RewriteBytes; set by InspectDisk
	starting bool        // set only while the directory is opened

	mu        sync.Mutex // held while the files change
	hasInodes bool       // all spare inodes exist
}

// NewSpare returns the spare of a data directory. It does no I/O.
func NewSpare(data string) *Spare { return &Spare{path: filepath.Join(data, format.SpareName)} }

// SetStarting marks the time in which the directory is opened, and writes may use up the spare.
func (s *Spare) SetStarting(on bool) { s.starting = on }

// IsScarce reports whether the disk was nearly full at the last measurement.
func (s *Spare) IsScarce() bool { return s != nil && s.scarce.Load() }

// Measured records the disk's free space and, if there is enough, restores the spare, with extra
// more bytes than SpareBytes. It ignores errors, since the next call retries.
func (s *Spare) Measured(free, extra int64) {
	s.scarce.Store(free < scarceBytes)
	if free < scarceBytes {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	extra += s.rewrites
	if info, err := os.Stat(s.path); err == nil && info.Size() >= SpareBytes+extra {
		return
	}
	f, err := os.OpenFile(s.path, os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		s.Note(err)
		return
	}
	defer f.Close()
	if err := errors.Join(KeepOwner(s.path), allocate(f, 0, SpareBytes+extra, true)); err != nil && !s.Note(err) {
		_ = os.Remove(s.path) // the file system cannot preallocate
	}
}

// Release returns up to bytes of the spare to the file system, but leaves at least minSize.
func (s *Spare) Release(bytes, minSize int64) (released bool) {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := os.OpenFile(s.path, os.O_WRONLY, 0)
	if err != nil {
		return false // there is none
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() <= minSize {
		return false
	}
	if f.Truncate(max(minSize, info.Size()-bytes)) != nil {
		return false
	}
	_ = f.Sync() // the file system's journal may hold the space until then
	return true
}

// Provide releases what a new file needs after its write has found the disk full.
func (s *Spare) Provide(bytes, minSize int64) {
	s.Release(bytes, minSize)
	s.MakeRoom(bytes, minSize)
}

// ReleaseExtra returns what the spare has for deferred frames to the file system.
func (s *Spare) ReleaseExtra() { s.Release(MaxDeferredTotal, SpareBytes+s.rewrites) }

// SpaceForReplay measures the disk. If a replay may lack space, it first frees what was reserved for
// deferred frames.
func (s *Spare) SpaceForReplay(measure func() (partitions.Space, error)) (partitions.Space, error) {
	if space, err := measure(); err != nil || space.Free >= MaxDeferredTotal+StartBytes && !s.refused.Load() {
		return space, err
	}
	s.Release(MaxDeferredTotal+s.rewrites, SpareBytes)
	return measure()
}

// Extend preallocates space after the end of a segment if the disk is nearly full. It ignores
// errors, which the next write will report. Half of the spare is reserved for trims, because they
// are what frees the disk.
func (s *Spare) Extend(segment string, segmentBytes int) {
	if !s.IsScarce() {
		return
	}
	f, err := os.OpenFile(segment, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return
	}
	if info.Size()+TailBytes >= int64(segmentBytes) {
		s.MakeRoom(0, SpareBytes/2) // for the next segment
	}
	if err := allocate(f, info.Size(), TailBytes, false); errors.Is(MarkDiskFull(err), partitions.ErrDiskFull) {
		s.Provide(2*TailBytes, SpareBytes/2) // the range may span two blocks
		_ = allocate(f, info.Size(), TailBytes, false)
	}
}
