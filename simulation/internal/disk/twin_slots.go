package disk

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/wal"
)

// twinSlots mirrors wal's in-memory state of a hard state file.
type twinSlots struct {
	kept, noted wal.Slot
	place       int
}

const (
	slotBlock    = wal.HardStateBytes / 3
	scratchPlace = 2
)

// keep makes a slot durable in the place that is neither the newest durable one nor the scratch
// place. It then also writes the scratch place.
func (t *Twin) keep(s wal.Slot) error {
	place := 1 - t.slots.place
	s.Sequence = t.slots.noted.Sequence + 1
	if err := t.writeSlot(s, place); err != nil {
		return err
	}
	if err := t.device.sync(t.file(HardStateFile)); err != nil {
		return err
	}
	t.slots.kept, t.slots.place = s, place
	return t.scratch(s)
}

// scratch writes the scratch slot without syncing it.
func (t *Twin) scratch(s wal.Slot) error {
	s.Sequence = t.slots.noted.Sequence + 1
	if err := t.writeSlot(s, scratchPlace); err != nil {
		return err
	}
	t.slots.noted = s
	return nil
}

func (t *Twin) writeSlot(s wal.Slot, place int) error {
	return t.device.write(t.file(HardStateFile), int64(place*slotBlock), s.AppendTo(nil))
}

// renewSlots makes a slot durable in all places of a new file.
func (t *Twin) renewSlots(s wal.Slot) error {
	t.slots = twinSlots{kept: s, noted: s}
	return t.device.replace(t.file(HardStateFile), wal.NewSlots(s))
}

// knowledge is what recovery knows from sources other than the segments.
type knowledge struct {
	failure
	failed bool
	slot   wal.Slot
	kept   int // the place in which slot is certainly durable, or -1
}

// hardState reads the current slot. If it returns damage, the log can still be read.
func (t *Twin) hardState(known *knowledge) (damage *partitions.Damage, err error) {
	b, _ := t.device.volume.ReadFile(t.file(HardStateFile))
	known.slot, known.kept, err = wal.ReadSlots(b)
	if errors.Is(err, partitions.ErrDamaged) {
		known.slot = wal.Slot{Replica: t.owner}
		return &partitions.Damage{
			Kind: partitions.DamageAmnesia, File: HardStateFile, Reason: fmt.Sprintf("cannot read the hard state: %v",
				err),
		}, nil
	}
	return nil, err
}

// ready prepares the log for appending.
func (t *Twin) ready(known *knowledge, torn bool) error {
	slot, kept := known.slot, known.kept
	switch whole := !known.failed && !torn && slot.HardState == t.state && slot.Durable == t.durable; {
	case !whole:
		return t.restoreSlots(known, t.slot())
	case kept < 0:
		return t.rewriteSlots(known, slot)
	}
	t.slots = twinSlots{kept: slot, noted: slot, place: kept}
	return t.device.syncDirectory(t.directory)
}

// restoreSlots writes a hard state to a new file, because a failed sync in an earlier instance may
// have left pages of the old one marked clean. If the disk is full and no sync has failed, it
// reuses the old file.
func (t *Twin) restoreSlots(known *knowledge, s wal.Slot) error {
	s.Sequence = known.slot.Sequence + 1
	err := t.renewSlots(s)
	if err == nil || known.poisoned || !errors.Is(err, partitions.ErrDiskFull) {
		known.slot, known.kept = s, 0
		return err
	}
	if err := t.device.unlink(t.file(HardStateFile + TempSuffix)); err != nil {
		return err
	}
	return t.rewriteSlots(known, s)
}

// rewriteSlots writes a hard state to the existing file. The slot that was read may be only in the
// page cache, so it is made durable in the scratch place before another place is overwritten.
func (t *Twin) rewriteSlots(known *knowledge, s wal.Slot) error {
	t.disk.checks.count(EventSlotsInPlace)
	b, _ := t.device.volume.ReadFile(t.file(HardStateFile))
	t.slots = twinSlots{kept: known.slot, noted: known.slot, place: wal.NewestPlace(b)}
	if err := t.scratch(known.slot); err != nil {
		return err
	}
	if err := t.device.sync(t.file(HardStateFile)); err != nil {
		return err
	}
	if err := t.keep(s); err != nil {
		return err
	}
	known.slot, known.kept = t.slots.noted, t.slots.place
	return t.device.syncDirectory(t.directory)
}
