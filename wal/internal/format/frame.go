package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A frame is the on-disk form of one log entry. tidwall/wal prefixes it with its length as an
// unsigned varint, and treats the content as opaque. Little endian, fixed width:
//
//	 0       4        8         9      10      12     20      28            36       44
//	+-------+--------+---------+------+-------+------+-------+-------------+--------+-----------+
//	| magic | crc32c | version | type | flags | term | index | append time | synced | payload … |
//	+-------+--------+---------+------+-------+------+-------+-------------+--------+-----------+
//	        |        |<------------------- covered by the checksum ------------------------------|
//
// magic is F5 'T' 'R' 'F' (F5 never occurs in UTF-8). After damage, reading resumes at the next
// magic whose frame verifies. The magic and the checksum keep their positions in all future
// versions, so that a newer frame is not mistaken for damage.
//
// The checksum (CRC-32C) is seeded with the replica's id, which is not stored. A frame of another
// log therefore does not verify, whether it is in a misplaced file or inside a client's record. The
// checksum covers version, type and flags, because an entry with a flipped type would otherwise be
// served as a different entry.
//
// synced is the highest index known to be durable when the frame was written, so it is below the
// frame's own index. It distinguishes a torn write from damage without a second fsync: see Survey.
const (
	frameVersion = 1
	// FrameOverhead is what a frame adds to its payload, in bytes.
	FrameOverhead = 44
)

var frameMagic = [4]byte{0xF5, 'T', 'R', 'F'}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errFrame means that some bytes are not a frame of this log. It has no detail, because a checksum
// cannot show which byte is wrong.
var errFrame = errors.New("wal: checksum mismatch")

// Frame is a decoded frame. Its entry's payload shares memory with the bytes it was read from.
type Frame struct {
	Entry partitions.Entry
	// Synced is the highest index known durable when this frame was written. Always below Entry.Index.
	Synced id.Index
}

// AppendFrame appends the frame of an entry in the log of owner to dst and returns the result.
func AppendFrame(dst []byte, owner id.Replica, e partitions.Entry, synced id.Index) []byte {
	le := binary.LittleEndian
	at := len(dst)
	dst = append(dst, frameMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, frameVersion, byte(e.Type), 0, 0)
	dst = le.AppendUint64(dst, uint64(e.Term))
	dst = le.AppendUint64(dst, uint64(e.Index))
	dst = le.AppendUint64(dst, uint64(e.AppendTime))
	dst = le.AppendUint64(dst, uint64(synced))
	dst = append(dst, e.Payload...)
	le.PutUint32(dst[at+4:], Checksum(owner, dst[at+8:]))
	return dst
}

// ParseFrame decodes a frame that fills b exactly. The error unwraps to partitions.ErrDamaged if b
// is not a frame of owner's log, and to partitions.ErrNewer if the checksum verifies but the
// version, type or flags are unknown.
func ParseFrame(b []byte, owner id.Replica) (Frame, error) {
	f, err := parseFrame(b, owner)
	if err == errFrame {
		return Frame{}, fmt.Errorf("frame of %d bytes: %w: %w", len(b), err, partitions.ErrDamaged)
	}
	return f, err
}

// parseFrame is ParseFrame, but returns errFrame unwrapped. That avoids an allocation for each of
// the many positions that resync tries.
func parseFrame(b []byte, owner id.Replica) (Frame, error) {
	le := binary.LittleEndian
	if len(b) < FrameOverhead || [4]byte(b) != frameMagic || le.Uint32(b[4:]) != Checksum(owner, b[8:]) {
		return Frame{}, errFrame
	}
	version, kind, flags := b[8], partitions.EntryType(b[9]), le.Uint16(b[10:])
	if version != frameVersion || flags != 0 || !knownType(kind) {
		return Frame{}, fmt.Errorf("unsupported frame (version %d, type %d, flags %#x): %w",
			version, kind, flags, partitions.ErrNewer)
	}
	f := Frame{
		Entry: partitions.Entry{
			Term:       id.Term(le.Uint64(b[12:])),
			Index:      id.Index(le.Uint64(b[20:])),
			Type:       kind,
			AppendTime: id.Timestamp(le.Uint64(b[28:])),
			Payload:    b[FrameOverhead:len(b):len(b)],
		},
		Synced: id.Index(le.Uint64(b[36:])),
	}
	if f.Synced >= f.Entry.Index {
		return Frame{}, errFrame // this program never writes such a frame
	}
	return f, nil
}

func knownType(t partitions.EntryType) bool {
	return t >= partitions.EntryEmpty && t <= partitions.EntryDate
}

// IsBatchFrame reports whether parseFrame would return a batch entry with the given index. seed is
// the ChecksumSeed of the log's owner.
func IsBatchFrame(b []byte, seed uint32, index id.Index) bool {
	const kind = frameVersion | uint32(partitions.EntryBatch)<<8 // version, type and no flags
	le := binary.LittleEndian
	return len(b) >= FrameOverhead && [4]byte(b) == frameMagic && le.Uint32(b[8:]) == kind &&
		id.Index(le.Uint64(b[20:])) == index && id.Index(le.Uint64(b[36:])) < index &&
		le.Uint32(b[4:]) == crc32.Update(seed, castagnoli, b[8:])
}

// Checksum returns the CRC-32C of owner's id followed by b.
func Checksum(owner id.Replica, b []byte) uint32 {
	return crc32.Update(ChecksumSeed(owner), castagnoli, b)
}

// ChecksumSeed returns the CRC-32C of owner's id. It feeds the id's eight bytes by hand, because a
// slice of them would be allocated for every frame.
func ChecksumSeed(owner id.Replica) uint32 {
	crc := ^uint32(0)
	for shift := 0; shift < 64; shift += 8 {
		crc = castagnoli[byte(crc)^byte(owner>>shift)] ^ crc>>8
	}
	return ^crc
}
