package partitions

import (
	"encoding/binary"
	"fmt"
	"slices"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// CompactionPoint says what all replicas are to compact. The leader chooses it and appends it to the
// log, and each replica then computes the result by itself (package compaction). No offset in it
// ever decreases, and Purged ≤ Settled ≤ Through.
//
// It is the payload of an EntryCompaction, little endian:
//
//	+-------------+------------+-------------+
//	| through i64 | purged i64 | settled i64 |
//	+-------------+------------+-------------+
type CompactionPoint struct {
	// Through is the end of a committed batch. Below it, only the newest record of each key stays.
	Through id.Offset
	// Purged is the offset below which tombstones are removed. It reaches an offset no sooner than
	// delete.retention.ms after Settled has.
	Purged id.Offset
	// Settled is an offset that the leader and all voters that it could reach have compacted through.
	// No leader serves a superseded record below it, so a reader that has seen an old value has
	// delete.retention.ms to reach the tombstone. Absent replicas do not hold it back.
	Settled id.Offset
}

// AppendTo appends the payload of the point's entry to dst.
func (p CompactionPoint) AppendTo(dst []byte) []byte {
	for _, offset := range [...]id.Offset{p.Through, p.Purged, p.Settled} {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(offset))
	}
	return dst
}

// ParseCompactionPoint decodes the payload of an EntryCompaction. Errors unwrap to ErrMalformed.
func ParseCompactionPoint(b []byte) (CompactionPoint, error) {
	d := fixed.Decoder{Rest: b}
	p := decodeCompactionPoint(&d)
	if d.Short || len(d.Rest) > 0 {
		return CompactionPoint{}, fmt.Errorf("cannot decode the compaction point (%d bytes): %w", len(b), ErrMalformed)
	}
	return p, nil
}

func decodeCompactionPoint(d *fixed.Decoder) CompactionPoint {
	p := CompactionPoint{Through: id.Offset(d.U64()), Purged: id.Offset(d.U64()), Settled: id.Offset(d.U64())}
	d.Short = d.Short || p.Purged < 0 || p.Purged > p.Settled || p.Settled > p.Through
	return p
}

// CompactionState is the part of the applied state that compaction entries change.
type CompactionState struct {
	CompactionPoint
	// Marks record when Settled reached the offsets above Purged, oldest first. The slice is shared
	// with checkpoints and never modified.
	Marks []SettledMark
}

// SettledMark records that Settled had reached Offset by an entry time.
type SettledMark struct {
	Offset id.Offset
	Time   id.Timestamp
}

// maxSettledMarks bounds CompactionState.Marks. Dropping a mark only delays a purge.
const maxSettledMarks = 16

// Advance applies a point at the entry time now.
func (s *CompactionState) Advance(p CompactionPoint, now id.Timestamp) {
	marks := slices.Clone(s.Marks)
	if p.Settled > s.Settled {
		marks = append(marks, SettledMark{p.Settled, now})
	}
	s.Through, s.Purged, s.Settled = max(s.Through, p.Through), max(s.Purged, p.Purged), max(s.Settled, p.Settled)
	marks = slices.DeleteFunc(marks, func(m SettledMark) bool { return m.Offset <= s.Purged })
	if len(marks) > maxSettledMarks {
		drop := 1 // the one whose neighbours are closest in time
		for i := 2; i < len(marks)-1; i++ {
			if marks[i+1].Time-marks[i-1].Time < marks[drop+1].Time-marks[drop-1].Time {
				drop = i
			}
		}
		marks = slices.Delete(marks, drop, drop+1)
	}
	s.Marks = fixed.NilIfEmpty(marks)
}

// Purgeable returns how far Purged may be raised at a time.
func (s *CompactionState) Purgeable(now id.Timestamp, retention int64) id.Offset {
	purged := s.Purged
	for _, m := range s.Marks {
		if int64(now-m.Time) >= retention {
			purged = m.Offset
		}
	}
	return purged
}
