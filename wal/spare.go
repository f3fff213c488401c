package wal

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"troupe/partitions"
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
	spareName  = "spare"
	spareBytes = 1 << 20
	// scarceBytes is the free space below which a log preallocates space for its next entries when
	// it opens its tail. Above it, the spare is restored to its full size.
	scarceBytes = 4 << 20
	// startBytes is enough for the new identity and register at startup, and for hard states.
	startBytes = 64 << 10
	// tailBytes is enough for about 60 entries without records.
	tailBytes = 4096
	// rewriteBytes is added to the spare on Btrfs, where overwriting takes space. A log whose write has
	// failed rewrites its unsynced entries when it opens.
	rewriteBytes = 4 << 20
)

// spare is the spare file of one data directory. A nil *spare has no space to give.
type spare struct {
	path     string
	scarce   atomic.Bool // less than scarceBytes was free at the last measurement
	refused  atomic.Bool // a write found the disk full, and no probe has succeeded since
	rewrites int64       // 0 or rewriteBytes; set by OpenDirectory
	starting bool        // set only during OpenDirectory

	mu        sync.Mutex // held while the files change
	hasInodes bool       // all spare inodes exist
}

// measured records the disk's free space and, if there is enough, restores the spare, with extra
// more bytes than spareBytes. It ignores errors, since the next call retries.
func (s *spare) measured(free, extra int64) {
	s.scarce.Store(free < scarceBytes)
	if free < scarceBytes {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	extra += s.rewrites
	if info, err := os.Stat(s.path); err == nil && info.Size() >= spareBytes+extra {
		return
	}
	f, err := os.OpenFile(s.path, os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		s.note(err)
		return
	}
	defer f.Close()
	if err := errors.Join(keepOwner(s.path), allocate(f, 0, spareBytes+extra, true)); err != nil && !s.note(err) {
		_ = os.Remove(s.path) // the file system cannot preallocate
	}
}

// release returns up to bytes of the spare to the file system, but leaves at least minSize.
func (s *spare) release(bytes, minSize int64) (released bool) {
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

// provide releases what a new file needs after its write has found the disk full.
func (s *spare) provide(bytes, minSize int64) {
	s.release(bytes, minSize)
	s.makeRoom(bytes, minSize)
}

// releaseExtra returns what the spare has for deferred frames to the file system.
func (s *spare) releaseExtra() { s.release(maxDeferredTotal, spareBytes+s.rewrites) }

// spaceForReplay measures the disk. If a replay may lack space, it first frees what was reserved for
// deferred frames.
func (s *spare) spaceForReplay(measure func() (partitions.Space, error)) (partitions.Space, error) {
	if space, err := measure(); err != nil || space.Free >= maxDeferredTotal+startBytes && !s.refused.Load() {
		return space, err
	}
	s.release(maxDeferredTotal+s.rewrites, spareBytes)
	return measure()
}

// extend preallocates space after the end of a segment if the disk is nearly full. It ignores
// errors, which the next write will report. Half of the spare is reserved for trims, because they
// are what frees the disk.
func (s *spare) extend(segment string, segmentBytes int) {
	if s == nil || !s.scarce.Load() {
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
	if info.Size()+tailBytes >= int64(segmentBytes) {
		s.makeRoom(0, spareBytes/2) // for the next segment
	}
	if err := allocate(f, info.Size(), tailBytes, false); errors.Is(markDiskFull(err), partitions.ErrDiskFull) {
		s.provide(2*tailBytes, spareBytes/2) // the range may span two blocks
		_ = allocate(f, info.Size(), tailBytes, false)
	}
}
