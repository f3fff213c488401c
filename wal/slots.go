package wal

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"

	"troupe/wal/internal/format"
)

// slots is an open hard state file. See hardstate.go for the format.
type slots struct {
	sys  system
	path string
	file *os.File // nil until the next write, which opens it
	// synced is the newest fsynced slot, and place (0 or 1) is its position. latest is the newest
	// slot written to any position. synced.Sequence <= latest.Sequence.
	synced, latest format.Slot
	place          int
	buffer         [format.SlotBytes]byte
}

// slotsBuffer is a temporary buffer for a hard state file. Without pooling, these would be half of
// the garbage when thousands of logs are created or opened, and collecting it adds latency for
// clients.
type slotsBuffer [format.HardStateBytes]byte

var slotsBuffers = sync.Pool{New: func() any { return new(slotsBuffer) }}

// read returns the hard state file of a directory, or as much of it as there is.
func (b *slotsBuffer) read(directory string) ([]byte, error) {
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

// createSlots replaces the hard state file with a new one that has s in all slots. A failed fsync
// in an earlier process may have left any page of the old file marked clean.
func createSlots(sys system, directory string, s format.Slot) error {
	return replaceFile(sys, filepath.Join(directory, format.HardStateName), format.NewSlots(s))
}

// slotsOf returns the hard state file whose current slot is s, durable at position place.
func slotsOf(sys system, directory string, s format.Slot, place int) *slots {
	return &slots{sys: sys, path: filepath.Join(directory, format.HardStateName), synced: s, latest: s, place: place}
}

// writeSynced makes s durable in the older of the two fsynced slots, and then copies it to the
// scratch slot.
func (f *slots) writeSynced(s format.Slot) error {
	place := 1 - f.place
	s.Sequence = f.latest.Sequence + 1
	if err := f.write(s, place); err != nil {
		return err
	}
	if err := f.sys.syncBytes(f.file); err != nil {
		return err
	}
	f.synced, f.place = s, place
	return f.writeScratch(s)
}

// writeScratch writes s to the scratch slot without an fsync. s may differ from f.synced only in
// what is safe to lose: a higher commit or durable index.
func (f *slots) writeScratch(s format.Slot) error {
	s.Sequence = f.latest.Sequence + 1
	if err := f.write(s, format.ScratchPlace); err != nil {
		return err
	}
	f.latest = s
	return nil
}

// renew makes s durable in all slots of a new file.
func (f *slots) renew(s format.Slot) error {
	s.Sequence = f.latest.Sequence + 1
	if err := createSlots(f.sys, filepath.Dir(f.path), s); err != nil {
		return err
	}
	f.synced, f.latest, f.place = s, s, 0
	return f.close()
}

func (f *slots) write(s format.Slot, place int) error {
	if err := f.open(); err != nil {
		return err
	}
	return f.sys.writeAt(f.file, s.AppendTo(f.buffer[:0]), int64(place*format.SlotBlock))
}

func (f *slots) open() (err error) {
	if f.file == nil {
		f.file, err = os.OpenFile(f.path, os.O_WRONLY, 0)
	}
	return err
}

// close closes the descriptor. The only error that this can hide is a failed writeback of the
// scratch slot.
func (f *slots) close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}
