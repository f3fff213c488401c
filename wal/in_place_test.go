package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/partitions/id"
)

// cramped is a system without room for a new file, whose power fails in one of the next writes of a slot.
type cramped struct {
	disk
	durable []byte   // what the disk holds of the hard state
	written []func() // and what is on its way there
	whole   int      // writes before the one that is torn
	torn    bool
}

func (c *cramped) writeAt(f *os.File, b []byte, at int64) error {
	if filepath.Base(f.Name()) != hardStateName {
		return &os.PathError{Op: "write", Path: f.Name(), Err: unix.ENOSPC}
	}
	switch {
	case c.torn:
	case c.whole > 0:
		c.whole--
		c.written = append(c.written, func() { copy(c.durable[at:], b) })
	default:
		clear(c.durable[at : int(at)+len(b)])
		c.torn = true
	}
	return nil
}

// syncBytes makes durable what was written. What was in the page cache before is marked clean there: an fsync of it has failed.
func (c *cramped) syncBytes(*os.File) error {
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

// TestNoRoomKeepsVote: where the old file must do, a torn write of it leaves the newest vote that is durable, in whichever place it stood.
// That is the one read, even where it stood in the page cache only, before anything else is written over.
func TestNoRoomKeepsVote(t *testing.T) {
	next := slotOf(9)
	next.Durable = 2
	for newest := range scratchPlace {
		for whole, want := range []Slot{slotOf(8), slotOf(9), next} {
			b := NewSlots(slotOf(7))
			clear(b[scratchPlace*slotBlock:])
			copy(b[(1-newest)*slotBlock:], slotOf(8).AppendTo(nil))
			c := &cramped{durable: bytes.Clone(b), whole: whole}
			copy(b[newest*slotBlock:], slotOf(9).AppendTo(nil)) // its fsync failed
			directory := t.TempDir()
			must(t, os.WriteFile(filepath.Join(directory, hardStateName), b, 0o640))

			stands, kept, err := ReadSlots(b)
			must(t, err)
			o := &opening{sys: c, directory: directory, owner: 7, slot: stands, durablePlace: kept}
			must(t, o.renewSlots(next))
			if !c.torn {
				t.Fatal("no slot was torn")
			}
			got, err := ParseSlots(c.durable)
			must(t, err)
			if !got.same(want) {
				t.Errorf("newest in place %d, torn after %d writes: after the crash %+v stands", newest, whole, got)
			}
		}
	}
}
