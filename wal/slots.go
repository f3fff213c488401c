package wal

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// slots is a hard state file: see hardstate.go for its bytes.
type slots struct {
	sys  system
	path string
	file *os.File // nil until the next write, which opens it
	// kept is what the newest fsynced slot says, and place (0 or 1) is where. noted is what the newest write of any slot
	// says. kept.Sequence <= noted.Sequence.
	kept, noted Slot
	place       int
	buffer      [slotBytes]byte
}

// slotsBuffer holds a hard state file for a moment. Without the pool these would be half of the garbage of thousands of logs that begin or open, and
// clients feel its collection.
type slotsBuffer [HardStateBytes]byte

var slotsBuffers = sync.Pool{New: func() any { return new(slotsBuffer) }}

// read returns the hard state file of a directory, or as much of it as there is.
func (b *slotsBuffer) read(directory string) ([]byte, error) {
	f, err := os.Open(filepath.Join(directory, hardStateName))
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

// createSlots writes a hard state file that says s in all its slots, in place of whatever was there: a failed fsync in an
// earlier life may have left any of its pages marked clean.
func createSlots(sys system, directory string, s Slot) error {
	return replaceFile(sys, filepath.Join(directory, hardStateName), NewSlots(s))
}

// slotsOf returns the file in which s stands, and is durable in place.
func slotsOf(sys system, directory string, s Slot, place int) *slots {
	return &slots{sys: sys, path: filepath.Join(directory, hardStateName), kept: s, noted: s, place: place}
}

// keep makes s durable: in the slot that is neither the newest durable one nor the scratch slot, and then in the latter.
func (f *slots) keep(s Slot) error {
	place := 1 - f.place
	s.Sequence = f.noted.Sequence + 1
	if err := f.write(s, place); err != nil {
		return err
	}
	if err := f.sys.syncBytes(f.file); err != nil {
		return err
	}
	f.kept, f.place = s, place
	return f.note(s)
}

// note writes s into the scratch slot and does not wait for the disk. s may differ from what is kept only in what may be
// forgotten: a higher commit or durable index.
func (f *slots) note(s Slot) error {
	s.Sequence = f.noted.Sequence + 1
	if err := f.write(s, scratchPlace); err != nil {
		return err
	}
	f.noted = s
	return nil
}

// renew makes s durable in all slots of a new file.
func (f *slots) renew(s Slot) error {
	s.Sequence = f.noted.Sequence + 1
	if err := createSlots(f.sys, filepath.Dir(f.path), s); err != nil {
		return err
	}
	f.kept, f.noted, f.place = s, s, 0
	return f.close()
}

func (f *slots) write(s Slot, place int) error {
	if err := f.open(); err != nil {
		return err
	}
	return f.sys.writeAt(f.file, s.AppendTo(f.buffer[:0]), int64(place*slotBlock))
}

func (f *slots) open() (err error) {
	if f.file == nil {
		f.file, err = os.OpenFile(f.path, os.O_WRONLY, 0)
	}
	return err
}

// close lets go of the descriptor. Nothing is lost with it but the news that the scratch slot did not reach the disk.
func (f *slots) close() error {
	if f.file == nil {
		return nil
	}
	err := f.file.Close()
	f.file = nil
	return err
}
