package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// fullDiskSystem has no space for a new file, and loses power during one of the next slot writes.
type fullDiskSystem struct {
	fsys.Disk
	durable      []byte   // the durable content of the hard state file
	written      []func() // the content that is not durable yet
	intactWrites int      // writes before the one that is torn
	torn         bool
}

func (c *fullDiskSystem) WriteAt(f *os.File, b []byte, at int64) error {
	if filepath.Base(f.Name()) != format.HardStateName {
		return &os.PathError{Op: "write", Path: f.Name(), Err: unix.ENOSPC}
	}
	switch {
	case c.torn:
	case c.intactWrites > 0:
		c.intactWrites--
		c.written = append(c.written, func() { copy(c.durable[at:], b) })
	default:
		clear(c.durable[at : int(at)+len(b)])
		c.torn = true
	}
	return nil
}

// SyncBytes makes new writes durable. Earlier pages in the cache are marked clean, because their
// fsync failed.
func (c *fullDiskSystem) SyncBytes(*os.File) error {
	if !c.torn {
		for _, write := range c.written {
			write()
		}
		c.written = nil
	}
	return nil
}

func slotOf(sequence uint64) Slot {
	return Slot{
		Sequence: sequence, Replica: 7, Durable: 1,
		HardState: partitions.HardState{Term: id.Term(sequence), Vote: 7, Commit: 1},
	}
}

// TestNoRoomKeepsVote: when the existing file must be reused, a torn write keeps the newest durable
// vote, in whichever slot it was. The vote that was read is made durable before anything else is
// overwritten, even if it was only in the page cache.
func TestNoRoomKeepsVote(t *testing.T) {
	next := slotOf(9)
	next.Durable = 2
	for newest := range format.ScratchPlace {
		for whole, want := range []Slot{slotOf(8), slotOf(9), next} {
			b := format.NewSlots(slotOf(7))
			clear(b[format.ScratchPlace*format.SlotBlock:])
			copy(b[(1-newest)*format.SlotBlock:], slotOf(8).AppendTo(nil))
			c := &fullDiskSystem{durable: bytes.Clone(b), intactWrites: whole}
			copy(b[newest*format.SlotBlock:], slotOf(9).AppendTo(nil)) // its fsync failed
			directory := t.TempDir()
			must(t, os.WriteFile(filepath.Join(directory, format.HardStateName), b, 0o640))

			stands, kept, err := format.ReadSlots(b)
			must(t, err)
			o := &opening{sys: c, directory: directory, owner: 7, slot: stands, durablePlace: kept}
			must(t, o.renewSlots(next))
			if !c.torn {
				t.Fatal("no slot was torn")
			}
			got, err := format.ParseSlots(c.durable)
			must(t, err)
			if !format.SameState(got, want) {
				t.Errorf("newest in place %d, torn after %d writes: after the crash %+v stands", newest, whole, got)
			}
		}
	}
}
