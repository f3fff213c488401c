package fsys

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
	probeName       = "probe" + NewSuffix
)

func (s *Spare) inodePath(i int) string {
	return filepath.Join(filepath.Dir(s.path), spareInodesName, strconv.Itoa(i))
}

// RestoreInodes creates the missing files unless space is scarce. After an error, the next call retries.
func (s *Spare) RestoreInodes() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasInodes || s.scarce.Load() {
		return
	}
	err := MakeDirectory(filepath.Dir(s.inodePath(0)))
	for i := 0; i < spareInodes && err == nil; i++ {
		if err = BeginSegment(s.inodePath(i)); errors.Is(err, os.ErrExist) {
			err = nil
		}
	}
	s.Note(err)
	s.hasInodes = err == nil
}

// releaseInode frees one inode, unless only keep are left.
func (s *Spare) releaseInode(keep int) bool {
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

// Note reports whether err means a full disk. If so, the next measurement looks for a quota.
func (s *Spare) Note(err error) bool {
	full := isDiskFull(err)
	if full && s != nil {
		s.refused.Store(true)
	}
	return full
}

// probe takes inodes and bytes from the file system, and gives them back.
func (s *Spare) probe(files int, bytes int64) error {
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

// MakeRoom releases the spare until a new file of the given size fits, and reports whether it released
// anything. It leaves minSize bytes, and the same share of the inodes.
func (s *Spare) MakeRoom(bytes, minSize int64) (released bool) {
	if s == nil {
		return false
	}
	bytes += s.rewrites / 8 // Btrfs charges a rename hundreds of KiB in advance
	for step := bytes + TailBytes; ; released = true {
		err := s.probe(1, bytes)
		noFile := IsDiskFullWrite(err) // the open failed, which may also be for lack of bytes
		switch {
		case !s.Note(err):
			return released
		case noFile && s.releaseInode(int(spareInodes*minSize/SpareBytes)):
		case s.Release(step, minSize):
			step *= 2
		case noFile && minSize == 0 && os.Remove(s.path) == nil:
		default:
			return released
		}
	}
}

// Retry runs a write without which the broker cannot start or delete a replica. On a full disk it
// repeats the write with space from the spare.
func (s *Spare) Retry(bytes int, write func() error) error {
	err := write()
	if s == nil || !s.Note(err) {
		return err
	}
	minSize := int64(SpareBytes / 2)
	if s.starting {
		minSize = 0 // a broker that does not run frees nothing
	}
	repeatable := errors.Is(err, ErrNotReplaced) || IsDiskFullWrite(err) || isDiskFullRename(err)
	if repeatable && s.MakeRoom(int64(bytes)+TailBytes, minSize) {
		return write()
	}
	return err
}

// SpareOf returns the spare of the open directory that sys belongs to, or nil.
func SpareOf(sys System) *Spare {
	if s, ok := sys.(*Grouped); ok {
		return s.spare
	}
	return nil
}

// ReplaceUsingSpare is ReplaceFile with spare.retry.
func ReplaceUsingSpare(sys System, path string, b []byte) error {
	return SpareOf(sys).Retry(len(b), func() error { return ReplaceFile(sys, path, b) })
}
