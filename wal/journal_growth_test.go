package wal

import (
	"fmt"
	"os"
	"testing"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// withinSize is a system that rejects writes beyond the end of a file.
type withinSize struct{ fsys.Disk }

func (s withinSize) WriteAt(f *os.File, b []byte, at int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if end := at + int64(len(b)); end > info.Size() {
		return fmt.Errorf("a write extends the file from %d to %d bytes", info.Size(), end)
	}
	return s.Disk.WriteAt(f, b, at)
}

// TestDirectWritesDoNotExtendJournal guards against the loss on ext4 that grow describes.
func TestDirectWritesDoNotExtendJournal(t *testing.T) {
	w, err := createJournal(fsys.Disk{}, t.TempDir(), 1, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	w.sys = withinSize{}
	for w.sizes[0] < w.fileBytes {
		if err := w.grow(0, w.sizes[0]+format.JournalBlock); err != nil {
			t.Fatal(err)
		}
	}
}
