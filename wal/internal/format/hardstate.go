package format

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// The hard state file has three slots. Each starts its own 4 KiB block, so that writing one cannot
// corrupt another. A slot, little endian:
//
//	 0       4        8         9       10         16         24        32     40     48       56        64
//	+-------+--------+---------+-------+----------+----------+---------+------+------+--------+---------+
//	| magic | crc32c | version | phase | zero × 6 | sequence | replica | term | vote | commit | durable |
//	+-------+--------+---------+-------+----------+----------+---------+------+------+--------+---------+
//	        |        |<------------------------ covered by the checksum --------------------------------|
//
// The current slot is the one with the highest sequence number among those that verify. Fields of
// different slots are never combined. The magic and the checksum keep their positions in all future
// versions.
//
// Slots 0 and 1 are written alternately and fsynced, so a torn write leaves the other intact. Slot
// 2, the scratch slot, is written without an fsync after every group commit and after every fsynced
// slot write, so that the state is stored twice.
const (
	slotVersion  = 1
	SlotBytes    = 64
	SlotBlock    = 4096
	SlotCount    = 3
	ScratchPlace = 2
	// HardStateBytes is the size of a hard state file.
	HardStateBytes = SlotCount * SlotBlock
)

var slotMagic = [4]byte{0xF5, 'T', 'R', 'H'}

// Slot is a replica's hard state together with what is known of its log.
type Slot struct {
	// Sequence numbers the writes to the file. The valid slot with the highest number is current.
	Sequence  uint64
	Replica   id.Replica
	HardState partitions.HardState
	// Durable is the highest index known to be durable.
	Durable id.Index
	Phase   Phase
}

// Phase is the stage of a log's lifecycle. The values are stored on disk: never change one.
type Phase uint8

// The phases.
const (
	// PhaseBegun: the log continues from a checkpoint.
	PhaseBegun Phase = 0
	// PhaseEmpty: the replica was created without a checkpoint and is waiting for its first
	// snapshot. Nothing is missing from such a log. In any other phase, a log without a checkpoint
	// has amnesia.
	PhaseEmpty Phase = 1
	// PhaseInstalling: the snapshot at Durable replaces everything else in the directory: see wal/install.go.
	PhaseInstalling Phase = 2
)

// AppendTo appends the bytes of the slot to dst and returns the result.
func (s Slot) AppendTo(dst []byte) []byte {
	le := binary.LittleEndian
	at := len(dst)
	dst = append(dst, slotMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, slotVersion, byte(s.Phase), 0, 0, 0, 0, 0, 0)
	dst = le.AppendUint64(dst, s.Sequence)
	dst = le.AppendUint64(dst, uint64(s.Replica))
	dst = le.AppendUint64(dst, uint64(s.HardState.Term))
	dst = le.AppendUint64(dst, uint64(s.HardState.Vote))
	dst = le.AppendUint64(dst, uint64(s.HardState.Commit))
	dst = le.AppendUint64(dst, uint64(s.Durable))
	le.PutUint32(dst[at+4:], Checksum(0, dst[at+8:]))
	return dst
}

// SameState reports whether two slots are equal apart from their sequence numbers.
func SameState(s, t Slot) bool {
	s.Sequence = t.Sequence
	return s == t
}

// ParseSlots decodes a hard state file and returns the current slot. The error unwraps to
// partitions.ErrDamaged if no slot verifies or the file is truncated, and to partitions.ErrNewer if
// a valid slot has an unknown format.
func ParseSlots(b []byte) (Slot, error) {
	current, _, err := ReadSlots(b)
	return current, err
}

// ReadSlots is like ParseSlots, but also returns the position of a slot that is certainly durable
// and equal to the current one, or -1. That is certain only if the scratch slot is current and
// repeats another slot, because it is written after that slot's fsync has returned.
func ReadSlots(b []byte) (current Slot, durablePlace int, err error) {
	if len(b) < HardStateBytes {
		// The file is created at its full size. The missing part may have held the newest slot and
		// its copy.
		return Slot{}, -1, fmt.Errorf("the file has %d bytes, expected %d: %w",
			len(b), HardStateBytes, partitions.ErrDamaged)
	}
	var slots [SlotCount]Slot
	newest := -1
	for place := range SlotCount {
		at := place * SlotBlock
		s, ok, err := ParseSlot(b[at : at+SlotBytes])
		if err != nil {
			return Slot{}, -1, fmt.Errorf("slot %d: %w", place, err)
		}
		if !ok {
			continue
		}
		slots[place] = s
		if newest < 0 || s.Sequence >= slots[newest].Sequence {
			newest = place
		}
	}
	if newest < 0 {
		return Slot{}, -1, fmt.Errorf("the hard state file (%d bytes) has no valid copy of the Raft state: %w",
			len(b), partitions.ErrDamaged)
	}
	current, durablePlace = slots[newest], -1
	for place := range ScratchPlace {
		if newest == ScratchPlace && SameState(slots[place], current) {
			durablePlace = place
		}
	}
	return current, durablePlace, nil
}

// NewestPlace returns which of the two fsynced positions of a hard state file holds the newer slot.
// The next write must go to the other one, or a torn write could destroy the only copy of the vote.
func NewestPlace(b []byte) int {
	newest, place := uint64(0), 0
	for p := range ScratchPlace {
		if len(b) < (p+1)*SlotBlock {
			break
		}
		if s, ok, err := ParseSlot(b[p*SlotBlock : p*SlotBlock+SlotBytes]); err == nil && ok && s.Sequence >= newest {
			newest, place = s.Sequence, p
		}
	}
	return place
}

// ParseSlot decodes one slot. ok is false if it does not verify. The only error is partitions.ErrNewer.
func ParseSlot(b []byte) (s Slot, ok bool, err error) {
	le := binary.LittleEndian
	if [4]byte(b) != slotMagic || le.Uint32(b[4:]) != Checksum(0, b[8:]) {
		return Slot{}, false, nil
	}
	if b[8] != slotVersion || Phase(b[9]) > PhaseInstalling || [6]byte(b[10:]) != [6]byte{} {
		return Slot{}, false, fmt.Errorf("unsupported version %d or phase %d: %w", b[8], b[9], partitions.ErrNewer)
	}
	return Slot{
		Sequence: le.Uint64(b[16:]),
		Replica:  id.Replica(le.Uint64(b[24:])),
		HardState: partitions.HardState{
			Term:   id.Term(le.Uint64(b[32:])),
			Vote:   id.Replica(le.Uint64(b[40:])),
			Commit: id.Index(le.Uint64(b[48:])),
		},
		Durable: id.Index(le.Uint64(b[56:])),
		Phase:   Phase(b[9]),
	}, true, nil
}

// NewSlots returns the bytes of a hard state file with s in every slot.
func NewSlots(s Slot) []byte { return FillSlots(make([]byte, HardStateBytes), s) }

// FillSlots is NewSlots into a buffer of HardStateBytes.
func FillSlots(b []byte, s Slot) []byte {
	clear(b)
	for place := range SlotCount {
		s.AppendTo(b[:place*SlotBlock])
	}
	return b
}
