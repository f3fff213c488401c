package wal

import (
	"errors"
	"os"

	tidwall "github.com/tidwall/wal"

	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// errDisk is the error that a faulty system injects.
var errDisk = errors.New("the disk says no")

// faulty is a system that counts its operations and fails one of them. It does not fsync: a test's process is not killed.
type faulty struct {
	count  int
	failAt int // the operation that fails, from 1; 0: none
	after  bool
	// after makes the failing operation take effect anyway, like an fsync that reports an error
	// late.
	trace []string
	watch func(what string) // called before each operation, if set
}

func (f *faulty) step(what string, do func() error) error {
	f.count++
	f.trace = append(f.trace, what)
	if f.watch != nil {
		f.watch(what)
	}
	if f.count != f.failAt {
		return do()
	}
	if f.after {
		if err := do(); err != nil {
			return err
		}
	}
	return errDisk
}

func (f *faulty) WriteAt(file *os.File, b []byte, at int64) error {
	return f.step("write", func() error { return fsys.Disk{}.WriteAt(file, b, at) })
}

func (f *faulty) SyncFile(*os.File) error {
	return f.step("fsync", func() error { return nil })
}

func (f *faulty) SyncBytes(file *os.File) error { return f.SyncFile(file) }

func (f *faulty) WriteBack(*os.File, int64, int64) error { return nil }

func (f *faulty) SyncDirectory(string) error {
	return f.step("fsync directory", func() error { return nil })
}

func (f *faulty) SyncAll(*os.File) error {
	return f.step("syncfs", func() error { return nil })
}

func (f *faulty) Rename(from, to string) error {
	return f.step("rename", func() error { return fsys.Disk{}.Rename(from, to) })
}

func (f *faulty) Remove(path string) error {
	return f.step("remove", func() error { return fsys.Disk{}.Remove(path) })
}

func (f *faulty) Truncate(file *os.File, size int64) error {
	return f.step("truncate", func() error { return fsys.Disk{}.Truncate(file, size) })
}

func (f *faulty) OpenTail(directory string, segmentBytes int, last id.Index) (fsys.Tail, error) {
	var t fsys.Tail
	err := f.step("open", func() (err error) {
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
	faulty *faulty
}

func (t *faultyTail) WriteBatch(b *tidwall.Batch) error {
	return t.faulty.step("append", func() error { return t.Tail.WriteBatch(b) })
}

func (t *faultyTail) Sync() error {
	return t.faulty.step("fsync tail", func() error { return nil })
}

// Close always closes the descriptor, whatever it reports.
func (t *faultyTail) Close() error {
	err := t.Tail.Close()
	return errors.Join(err, t.faulty.step("close", func() error { return nil }))
}
