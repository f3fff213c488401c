package hardstate

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// File is an open hard state file. See package format for the format.
type File struct {
	sys  fsys.System
	path string
	file *os.File // nil until the next write, which opens it
	// synced is the newest fsynced slot, and place (0 or 1) is its position. latest is the newest
	// slot written to any position. synced.Sequence <= latest.Sequence.
	synced, latest format.Slot
	place          int
	buffer         [format.SlotBytes]byte
}

// Buffer is a temporary buffer for a hard state file. Without pooling, these would be half of
// the garbage when thousands of logs are created or opened, and collecting it adds latency for
// clients.
type Buffer [format.HardStateBytes]byte

// Buffers is a pool of *Buffer.
var Buffers = sync.Pool{New: func() any { return new(Buffer) }}

// Read returns the hard state file of a directory, or as much of it as there is.
func (b *Buffer) Read(directory string) ([]byte, error) {
	f, err := os.Open(filepath.Join(directory, format.HardStateName))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n, err := f.ReadAt(b[:], 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

// Create replaces the hard state file with a new one that has s in all slots. A failed fsync
// in an earlier process may have left any page of the old file marked clean.
func Create(sys fsys.System, directory string, s format.Slot) error {
	return fsys.ReplaceFile(sys, filepath.Join(directory, format.HardStateName), format.NewSlots(s))
}

// Of returns the hard state file whose current slot is s, durable at position place.
func Of(sys fsys.System, directory string, s format.Slot, place int) *File {
	return &File{sys: sys, path: filepath.Join(directory, format.HardStateName), synced: s, latest: s, place: place}
}

// Synced returns the newest fsynced slot.
func (f *File) Synced() format.Slot { return f.synced }

// Latest returns the newest slot that was written to any position.
func (f *File) Latest() format.Slot { return f.latest }

// IsOpen reports whether the file has a descriptor.
func (f *File) IsOpen() bool { return f.file != nil }

// WriteSynced makes s durable in the older of the two fsynced slots, and then copies it to the
// scratch slot.
func (f *File) WriteSynced(s format.Slot) error {
	place := 1 - f.place
	s.Sequence = f.latest.Sequence + 1
	if err := f.write(s, place); err != nil {
		return err
	}
	if err := f.sys.SyncBytes(f.file); err != nil {
		return err
	}
	f.synced, f.place = s, place
	return f.WriteScratch(s)
}

// WriteScratch writes s to the scratch slot without an fsync. s may differ from f.synced only in
// what is safe to lose: a higher commit or durable index.
func (f *File) WriteScratch(s format.Slot) error {
	s.Sequence = f.latest.Sequence + 1
	if err := f.write(s, format.ScratchPlace); err != nil {
		return err
	}
	f.latest = s
	return nil
}

// Rewrite makes the current slot durable in the scratch slot, and then calls WriteSynced. It returns
// the position of the newest fsynced slot.
func (f *File) Rewrite(next format.Slot) (place int, err error) {
	if err = f.WriteScratch(f.latest); err == nil {
		err = f.sys.SyncBytes(f.file)
	}
	if err == nil {
		err = f.WriteSynced(next)
	}
	return f.place, err
}

// Renew makes s durable in all slots of a new file.
func (f *File) Renew(s format.Slot) error {
	s.Sequence = f.latest.Sequence + 1
	if err := Create(f.sys, filepath.Dir(f.path), s); err != nil {
		return err
	}
	f.synced, f.latest, f.place = s, s, 0
	return f.Close()
}

// Put writes s to one position, leaves its sequence as it is, and closes the file.
func (f *File) Put(s format.Slot, place int, sync bool) error {
	err := f.write(s, place)
	if err == nil && sync {
		err = f.sys.SyncBytes(f.file)
	}
	return errors.Join(err, f.Close())
}

func (f *File) write(s format.Slot, place int) error {
	if err := f.open(); err != nil {
		return err
	}
	return f.sys.WriteAt(f.file, s.AppendTo(f.buffer[:0]), int64(place*format.SlotBlock))
}

func (f *File) open() (err error) {
	if f.file == nil {
		f.file, err = os.OpenFile(f.path, os.O_WRONLY, 0)
	}
	return err
}

// Close closes the descriptor. The only error that this can hide is a failed writeback of the
// scratch slot.
func (f *File) Close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}
