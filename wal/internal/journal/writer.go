package journal

import (
	"errors"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A journal file is filled with zeros before groups are written there, so that their fdatasync has
// no metadata to write. It grows by its size, within these bounds, whenever a group needs the space.
const (
	minJournalGrowth = 128 << 10
	maxJournalGrowth = 256 << 10
)

// zeroBytes is never written to, so it occupies no memory.
var zeroBytes [maxJournalGrowth + format.JournalBlock]byte

// aligned returns the part of b that starts at a block boundary in memory, as direct I/O requires.
func aligned(b []byte) []byte {
	return b[-uintptr(unsafe.Pointer(unsafe.SliceData(b)))&(format.JournalBlock-1):]
}

// growAligned returns b, or an aligned copy of it, with capacity for n more bytes.
func growAligned(b []byte, n int) []byte {
	if len(b)+n <= cap(b) {
		return b
	}
	return append(aligned(make([]byte, 2*(len(b)+n)+format.JournalBlock))[:0], b...)
}

// writer writes groups to the two files of a journal. After an error it must not be used.
type writer struct {
	sys       fsys.System
	direct    bool  // writes may bypass the page cache
	fileBytes int64 // how much of its file the current generation may use
	files     [2]*os.File
	sizes     [2]int64           // durable; at least one block more than any group reaches
	next      format.GroupHeader // of the next group
	repeated  []byte             // the record headers of the previous group
}

// createJournal durably creates the files of an empty journal at generation 1.
func createJournal(sys fsys.System, data string, journal uint64, fileBytes int64) (*writer, error) {
	w := &writer{sys: sys, fileBytes: fileBytes, next: format.GroupHeader{ID: journal, Generation: 1, Block: 1}}
	w.direct = sys == (fsys.Disk{})
	for i, name := range format.JournalNames {
		b := growAligned(nil, 2*format.JournalBlock)[:2*format.JournalBlock]
		format.GroupHeader{ID: journal, Number: uint32(i)}.Seal(b[:format.GroupHeaderBytes])
		f, err := createJournalFile(sys, filepath.Join(data, name), b)
		if err != nil {
			w.close()
			return nil, err
		}
		w.files[i], w.sizes[i] = f, int64(len(b))
	}
	if err := sys.SyncDirectory(data); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

// createJournalFile bypasses the page cache if the file system allows it. That halves the CPU time
// of a commit. The file is read only for a replay.
func createJournalFile(sys fsys.System, path string, b []byte) (*os.File, error) {
	create := func(flags int) (*os.File, error) {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY|flags, fsys.LogMode)
		if err != nil {
			return nil, err
		}
		if err = fsys.KeepOwner(path); err == nil {
			err = sys.WriteAt(f, b, 0)
		}
		if err == nil {
			err = sys.SyncFile(f)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return f, nil
	}
	if sys == (fsys.Disk{}) {
		if f, err := create(fsys.DirectIO); !errors.Is(err, unix.EINVAL) {
			return f, err
		}
	}
	return create(0)
}

// end returns where a group with n bytes of header and records would end.
func (w *writer) end(n int) int64 {
	return int64(w.next.Block)*format.JournalBlock + format.WholeBlocks(int64(n+len(w.repeated)))
}

// fits reports whether the current generation has space for a group.
func (w *writer) fits(g *group) bool {
	return w.end(len(g.bytes))+format.JournalBlock <= w.fileBytes
}

// rotate starts the next generation. The one before the current one must have been released.
func (w *writer) rotate() {
	w.next = format.GroupHeader{ID: w.next.ID, Generation: w.next.Generation + 1, Block: 1, Prior: w.next.Number}
}

// write makes a group durable. The group must fit.
func (w *writer) write(g *group) error {
	file, at, end := w.next.Generation%2, int64(w.next.Block)*format.JournalBlock, w.end(len(g.bytes))
	if err := w.grow(file, end+format.JournalBlock); err != nil {
		return err
	}
	g.bytes = append(growAligned(g.bytes, len(w.repeated)+format.JournalBlock), w.repeated...)
	w.next.Count = uint32(len(w.repeated) / format.RecordHeaderBytes)
	w.next.Seal(g.bytes)
	padded := g.bytes[:end-at]
	clear(padded[len(g.bytes):])
	if err := w.sys.WriteAt(w.files[file], padded, at); err != nil {
		return err
	}
	if err := w.sys.SyncBytes(w.files[file]); err != nil {
		return err
	}
	w.next.Block, w.next.Number = uint32(end/format.JournalBlock), w.next.Number+1
	w.repeated = w.repeated[:0]
	for i := range g.commits {
		w.repeated = append(w.repeated, g.bytes[g.commits[i].at:][:format.RecordHeaderBytes]...)
	}
	return nil
}

// grow durably extends a file to at least the given size.
//
// A direct write must not extend the file. ext4 would add the blocks to the last extent first, and
// raise the size in a later transaction. If a disk error comes between the two, e2fsck clears that
// whole extent, including its acknowledged groups.
func (w *writer) grow(file uint64, minSize int64) error {
	size := w.sizes[file]
	if size >= minSize {
		return nil
	}
	target := min(minSize+min(max(size, minJournalGrowth), maxJournalGrowth), w.fileBytes)
	if w.direct && size < target {
		if err := w.sys.Truncate(w.files[file], target); err != nil {
			return err
		}
	}
	for size < target {
		n := min(target-size, maxJournalGrowth)
		if err := w.sys.WriteAt(w.files[file], aligned(zeroBytes[:])[:n], size); err != nil {
			return err
		}
		size += n
	}
	if err := w.sys.SyncFile(w.files[file]); err != nil {
		return err
	}
	w.sizes[file] = size
	return nil
}

// close closes the files. Every group that counts was synced, so an error would mean nothing.
func (w *writer) close() {
	for _, f := range w.files {
		if f != nil {
			_ = f.Close()
		}
	}
}
