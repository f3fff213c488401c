package format

import (
	"encoding/binary"
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A checkpoint file is named checkpoint-<index in 20 digits> or base-<index>. Little endian:
//
//	 0       4        8         9       10         16        24
//	+-------+--------+---------+-------+----------+---------+---------------------------------+
//	| magic | crc32c | version | flags | zero × 6 | replica | checkpoint (partitions' bytes)  |
//	+-------+--------+---------+-------+----------+---------+---------------------------------+
//	        |        |<----------------- covered by the checksum -----------------------------|
//
// A log keeps two checkpoints: the base, from which the whole log can be replayed, and the newest.
// In a new log one file is both. It remains the base until the first DropFront, which writes a file
// base-<index>.
//
// Only a base-<index> name marks the segments at or below its index as obsolete (FrontSegments). An
// older checkpoint file never does: a crash can leave any of those behind, and the records that it
// covers are still needed. A file snapshot-<index> is not a checkpoint yet: see wal/install.go.
//
// If a checkpoint does not verify, the previous one is used, provided that the log has every entry
// after it. Replaying those entries gives the same state.
const (
	checkpointVersion  = 1
	checkpointOverhead = 24
)

var checkpointMagic = [4]byte{0xF5, 'T', 'R', 'C'}

// AppendCheckpoint appends the bytes of a checkpoint file to dst and returns the result.
func AppendCheckpoint(dst []byte, owner id.Replica, c *partitions.Checkpoint) []byte {
	at := len(dst)
	dst = append(dst, checkpointMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, checkpointVersion, 0, 0, 0, 0, 0, 0, 0)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(owner))
	dst = c.AppendTo(dst)
	binary.LittleEndian.PutUint32(dst[at+4:], Checksum(0, dst[at+8:]))
	return dst
}

// ParseCheckpoint reads a checkpoint file of owner. Its errors unwrap to partitions.ErrDamaged or partitions.ErrNewer.
func ParseCheckpoint(b []byte, owner id.Replica) (*partitions.Checkpoint, error) {
	le := binary.LittleEndian
	if len(b) < checkpointOverhead || [4]byte(b) != checkpointMagic || le.Uint32(b[4:]) != Checksum(0, b[8:]) {
		return nil, fmt.Errorf("checksum mismatch: %w", partitions.ErrDamaged)
	}
	if b[8] != checkpointVersion || b[9] != 0 || [6]byte(b[10:]) != [6]byte{} {
		return nil, fmt.Errorf("unsupported version %d or flags %#x: %w", b[8], b[9], partitions.ErrNewer)
	}
	if r := id.Replica(le.Uint64(b[16:])); r != owner {
		return nil, fmt.Errorf("belongs to replica %d, not %d: %w", r, owner, partitions.ErrDamaged)
	}
	c, err := partitions.ParseCheckpoint(b[checkpointOverhead:])
	if errors.Is(err, partitions.ErrMalformed) {
		return nil, fmt.Errorf("%w: %w", err, partitions.ErrDamaged)
	}
	return c, err
}

// FrontSegments returns how many leading segments of a log lie entirely at or below its base, and
// so are leftovers of a DropFront. firsts are the first indices of all segments, ascending. The
// last segment is never counted. Logs that do not keep their segments in files call it too, so that
// they decide alike.
func FrontSegments(firsts []id.Index, base id.Index) int {
	n := 0
	for n+1 < len(firsts) && firsts[n+1] <= base+1 {
		n++
	}
	return n
}
