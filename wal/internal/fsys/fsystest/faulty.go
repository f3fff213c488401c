package fsystest

import (
	"errors"
	"os"

	tidwall "github.com/tidwall/wal"

	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// ErrDisk is the error that a Faulty injects.
var ErrDisk = errors.New("the disk says no")

// Faulty is a system that counts its operations and fails one of them. It does not fsync: a test's process is not killed.
type Faulty struct {
	Count  int // the operations so far
	FailAt int // the operation that fails, from 1; 0: none
	// After makes the failing operation take effect anyway, like an fsync that reports an error
	// late.
	After bool
	Trace []string          // their kinds
	Watch func(what string) // called before each operation, if set
}

// Step counts an operation, and runs or fails it.
func (f *Faulty) Step(what string, do func() error) error {
	f.Count++
	f.Trace = append(f.Trace, what)
	if f.Watch != nil {
		f.Watch(what)
	}
	if f.Count != f.FailAt {
		return do()
	}
	if f.After {
		if err := do(); err != nil {
			return err
		}
	}
	return ErrDisk
}

// WriteAt implements fsys.System.
func (f *Faulty) WriteAt(file *os.File, b []byte, at int64) error {
	return f.Step("write", func() error { return fsys.Disk{}.WriteAt(file, b, at) })
}

// SyncFile implements fsys.System.
func (f *Faulty) SyncFile(*os.File) error {
	return f.Step("fsync", func() error { return nil })
}

// SyncBytes implements fsys.System.
func (f *Faulty) SyncBytes(file *os.File) error { return f.SyncFile(file) }

// WriteBack implements fsys.System.
func (f *Faulty) WriteBack(*os.File, int64, int64) error { return nil }

// SyncDirectory implements fsys.System.
func (f *Faulty) SyncDirectory(string) error {
	return f.Step("fsync directory", func() error { return nil })
}

// SyncAll implements fsys.System.
func (f *Faulty) SyncAll(*os.File) error {
	return f.Step("syncfs", func() error { return nil })
}

// Rename implements fsys.System.
func (f *Faulty) Rename(from, to string) error {
	return f.Step("rename", func() error { return fsys.Disk{}.Rename(from, to) })
}

// Remove implements fsys.System.
func (f *Faulty) Remove(path string) error {
	return f.Step("remove", func() error { return fsys.Disk{}.Remove(path) })
}

// Truncate implements fsys.System.
func (f *Faulty) Truncate(file *os.File, size int64) error {
	return f.Step("truncate", func() error { return fsys.Disk{}.Truncate(file, size) })
}

// OpenTail implements fsys.System.
func (f *Faulty) OpenTail(directory string, segmentBytes int, last id.Index) (fsys.Tail, error) {
	var t fsys.Tail
	err := f.Step("open", func() (err error) {
		t, err = fsys.Disk{}.OpenTail(directory, segmentBytes, last)
		return err
	})
	if err != nil {
		if t != nil {
			t.Close()
		}
		return nil, err
	}
	return &faultyTail{Tail: t, faulty: f}, nil
}

type faultyTail struct {
	fsys.Tail
	faulty *Faulty
}

func (t *faultyTail) WriteBatch(b *tidwall.Batch) error {
	return t.faulty.Step("append", func() error { return t.Tail.WriteBatch(b) })
}

func (t *faultyTail) Sync() error {
	return t.faulty.Step("fsync tail", func() error { return nil })
}

// Close always closes the descriptor, whatever it reports.
func (t *faultyTail) Close() error {
	err := t.Tail.Close()
	return errors.Join(err, t.faulty.Step("close", func() error { return nil }))
}
