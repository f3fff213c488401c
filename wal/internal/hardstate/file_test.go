package hardstate

import (
	"testing"

	"troupe/partitions"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// TestTornWriteKeepsTheLastVote tears each synced write, which must leave the previous one readable.
func TestTornWriteKeepsTheLastVote(t *testing.T) {
	directory := t.TempDir()
	slot := format.Slot{Sequence: 1, Replica: 7, HardState: partitions.HardState{Term: 1}}
	if err := Create(fsys.Disk{}, directory, slot); err != nil {
		t.Fatal(err)
	}
	read := func() []byte {
		b, err := new(Buffer).Read(directory)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	f := Of(fsys.Disk{}, directory, slot, 0)
	defer f.Close()
	for range 4 {
		before, old := read(), slot.HardState
		slot.HardState.Term++
		if err := f.WriteSynced(slot); err != nil {
			t.Fatal(err)
		}
		if got, place, err := format.ReadSlots(read()); err != nil || got.HardState != slot.HardState || place != f.place {
			t.Fatalf("got %+v, durable in slot %d (%v), want term %d", got, place, err, slot.HardState.Term)
		}
		clear(before[f.place*format.SlotBlock:][:format.SlotBlock])
		clear(before[format.ScratchPlace*format.SlotBlock:]) // it was never synced
		if got, err := format.ParseSlots(before); err != nil || got.HardState != old {
			t.Fatalf("after a torn write: got %+v (%v), want %+v", got, err, old)
		}
	}
}
