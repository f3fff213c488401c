package wal

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
)

// A start and a trim both create a file before they remove one, so the spare also has a directory of
// empty files. Like the spare file, any of them may be missing.
const (
	spareInodesName = "spare-inodes"
	spareInodes     = 16
	probeName       = "probe" + newSuffix
)

func (s *spare) inodePath(i int) string {
	return filepath.Join(filepath.Dir(s.path), spareInodesName, strconv.Itoa(i))
}

// restoreInodes creates the missing files unless space is scarce. After an error, the next call retries.
func (s *spare) restoreInodes() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasInodes || s.scarce.Load() {
		return
	}
	err := makeDirectory(filepath.Dir(s.inodePath(0)))
	for i := 0; i < spareInodes && err == nil; i++ {
		if err = beginSegment(s.inodePath(i)); errors.Is(err, os.ErrExist) {
			err = nil
		}
	}
	s.note(err)
	s.hasInodes = err == nil
}

// releaseInode frees one inode, unless only keep are left.
func (s *spare) releaseInode(keep int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasInodes = false
	for i := spareInodes - 1; i >= keep; i-- {
		if os.Remove(s.inodePath(i)) == nil {
			return true
		}
	}
	return false
}

// note reports whether err means a full disk. If so, the next measurement looks for a quota.
func (s *spare) note(err error) bool {
	full := isDiskFull(err)
	if full && s != nil {
		s.refused.Store(true)
	}
	return full
}

// probe takes inodes and bytes from the file system, and gives them back.
func (s *spare) probe(files int, bytes int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := filepath.Join(filepath.Dir(s.path), probeName)
	for i := range files {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer f.Close() // it keeps its inode until all exist
		if err := os.Remove(path); err != nil {
			return err
		}
		if i == files-1 && bytes > 0 {
			return allocate(f, 0, bytes, true)
		}
	}
	return nil
}

// makeRoom releases the spare until a new file of the given size fits, and reports whether it released
// anything. It leaves minSize bytes, and the same share of the inodes.
func (s *spare) makeRoom(bytes, minSize int64) (released bool) {
	if s == nil {
		return false
	}
	bytes += s.rewrites / 8 // Btrfs charges a rename hundreds of KiB in advance
	for step := bytes + tailBytes; ; released = true {
		err := s.probe(1, bytes)
		noFile := isDiskFullWrite(err) // the open failed, which may also be for lack of bytes
		switch {
		case !s.note(err):
			return released
		case noFile && s.releaseInode(int(spareInodes*minSize/spareBytes)):
		case s.release(step, minSize):
			step *= 2
		case noFile && minSize == 0 && os.Remove(s.path) == nil:
		default:
			return released
		}
	}
}

// retry runs a write without which the broker cannot start or delete a replica. On a full disk it
// repeats the write with space from the spare.
func (s *spare) retry(bytes int, write func() error) error {
	err := write()
	if s == nil || !s.note(err) {
		return err
	}
	minSize := int64(spareBytes / 2)
	if s.starting {
		minSize = 0 // a broker that does not run frees nothing
	}
	repeatable := errors.Is(err, errNotReplaced) || isDiskFullWrite(err) || isDiskFullRename(err)
	if repeatable && s.makeRoom(int64(bytes)+tailBytes, minSize) {
		return write()
	}
	return err
}

// spareOf returns the spare of the open directory that sys belongs to, or nil.
func spareOf(sys system) *spare {
	if s, ok := sys.(*grouped); ok {
		return s.spare
	}
	return nil
}

// replaceUsingSpare is replaceFile with spare.retry.
func replaceUsingSpare(sys system, path string, b []byte) error {
	return spareOf(sys).retry(len(b), func() error { return replaceFile(sys, path, b) })
}
