package wal

import (
	"fmt"
	"os"

	"troupe/partitions/compaction"
	"troupe/wal/internal/device"
	"troupe/wal/internal/fsys"
)

// tempSyncBytes is how much of a temporary file may be unsynced. A large fsync would delay the fsyncs
// that producers wait for.
const tempSyncBytes = 2 << 20

// tempFile implements compaction.TempFile.
type tempFile struct {
	*os.File
	store        *compactedStore
	size, synced int64
	// failed is the first error. The file can then only be discarded: a second fsync would succeed
	// without writing what the first one lost.
	failed error
	done   bool // committed or discarded
}

// Create implements compaction.Files.
func (s *compactedStore) Create() (compaction.TempFile, error) {
	t, err := s.createTemp()
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (s *compactedStore) createTemp() (*tempFile, error) {
	s.mu.Lock()
	s.temps++
	path := s.path(fmt.Sprintf("compacting-%d%s", s.temps, fsys.NewSuffix))
	s.mu.Unlock()
	var f *os.File
	err := s.whileOpen(func() (err error) {
		f, err = os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, fsys.ModeIn(s.log.directory))
		return err
	})
	if err != nil {
		return nil, fsys.MarkDiskFull(err)
	}
	t := &tempFile{File: f, store: s}
	if err := fsys.KeepOwner(path); err != nil {
		t.Discard()
		return nil, err
	}
	return t, nil
}

// Append implements compaction.TempFile.
func (t *tempFile) Append(b []byte) error {
	if t.failed == nil {
		t.failed = fsys.MarkDiskFull(t.store.log.sys.WriteAt(t.File, b, t.size))
		t.size += int64(len(b))
	}
	if t.size-t.synced >= tempSyncBytes {
		t.sync()
	}
	return t.failed
}

func (t *tempFile) sync() {
	if t.failed != nil || t.synced == t.size {
		return
	}
	l := t.store.log
	if l.pacer.Active() {
		t.failed = fsys.MarkDiskFull(l.pacer.WriteBack(l.sys.WriteBack, device.FileRange{Path: t.Name(), At: t.synced, N: t.size - t.synced}))
	}
	if t.failed == nil {
		t.failed, t.synced = fsys.MarkDiskFull(l.sys.SyncFile(t.File)), t.size
	}
}

// Commit implements compaction.TempFile.
func (t *tempFile) Commit(segment compaction.Segment) error {
	if t.failed == nil && t.size != segment.Size {
		t.failed = fmt.Errorf("%s has %d bytes, expected %d", segment.Name(), t.size, segment.Size)
	}
	if err := t.commitAs(segment.Name()); err != nil {
		return err
	}
	s := t.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unlisted = append(s.unlisted, segment)
	return nil
}

// commitAs makes the content durable, closes the file and gives it a name.
func (t *tempFile) commitAs(name string) error {
	if t.sync(); t.failed == nil {
		t.failed = fsys.MarkDiskFull(t.Close())
	}
	if s := t.store; t.failed == nil {
		t.failed = s.whileOpen(func() error { return fsys.MarkDiskFull(s.log.sys.Rename(t.Name(), s.path(name))) })
	}
	t.done = t.failed == nil
	return t.failed
}

// Discard implements compaction.TempFile.
func (t *tempFile) Discard() {
	if !t.done {
		t.done = true
		_ = t.Close()
		_ = t.store.whileOpen(func() error { return os.Remove(t.Name()) }) // what stays is removed by the next opening
	}
}
