package compaction

import (
	"fmt"
	"hash/crc32"
	"sort"

	"troupe/partitions/id"
)

// Manifest lists the compacted segments of a replica. It is immutable. The zero value describes a
// replica that was never compacted.
//
// Invariants: 0 ≤ Purged ≤ Through and 0 ≤ Start. Segments are in order, do not overlap, and end
// after Start and at or before Through.
type Manifest struct {
	Partition id.Partition
	// Start is a log start offset that the partition has reached. Records below it may be missing.
	Start id.Offset
	// Through is the compacted end: offsets below it are read from the segments, never from the log.
	Through id.Offset
	// Purged is the offset below which tombstones were removed.
	Purged   id.Offset
	Segments []Segment
}

// A manifest, little endian. The CRC covers everything after it.
//
//	+---------+------------+-------------+-----------+---------------+
//	| magic 4 | crc32c u32 | version u32 | topic u64 | partition i32 |
//	+---------+-+----------+--+----------+-+---------+---------------+
//	| start i64 | through i64 | purged i64 |
//	+-----------+-------------+-+----------+-----------------+-------+
//	| summary (see segment.go)  | size i64 | footer size u32 | id 16 |  for each segment
//	+---------------------------+----------+-----------------+-------+
const (
	manifestVersion  = 1
	manifestHeadSize = 12 + 12 + 24
	listedSize       = 48 + 8 + 4 + 16
)

var manifestMagic = [4]byte{0xF5, 'T', 'R', 'M'}

// AppendTo appends the encoded manifest to dst.
func (m *Manifest) AppendTo(dst []byte) []byte {
	at := len(dst)
	dst = append(dst, manifestMagic[:]...)
	dst = le.AppendUint32(le.AppendUint32(dst, 0), manifestVersion)
	dst = appendFixed(dst, m.Partition)
	dst = appendFixed(dst, [...]id.Offset{m.Start, m.Through, m.Purged})
	dst = appendFixed(dst, m.Segments)
	le.PutUint32(dst[at+4:], crc32.Checksum(dst[at+8:], castagnoli))
	return dst
}

// ParseManifest decodes a manifest. Errors unwrap to ErrCorrupt or ErrVersion.
func ParseManifest(b []byte) (*Manifest, error) {
	if len(b) < 12 || [4]byte(b) != manifestMagic || le.Uint32(b[4:]) != crc32.Checksum(b[8:], castagnoli) {
		return nil, fmt.Errorf("checksum mismatch in the manifest: %w", ErrCorrupt)
	}
	if version := le.Uint32(b[8:]); version != manifestVersion {
		return nil, fmt.Errorf("manifest version %d: %w", version, ErrVersion)
	}
	if len(b) < manifestHeadSize || (len(b)-manifestHeadSize)%listedSize != 0 {
		return nil, fmt.Errorf("invalid manifest size %d: %w", len(b), ErrCorrupt)
	}
	m := new(Manifest)
	b = decodeFixed(b[12:], &m.Partition)
	b = decodeFixed(decodeFixed(decodeFixed(b, &m.Start), &m.Through), &m.Purged)
	if len(b) > 0 {
		m.Segments = make([]Segment, len(b)/listedSize)
		decodeFixed(b, m.Segments)
	}
	if err := m.Check(); err != nil {
		return nil, fmt.Errorf("%v: %w", err, ErrCorrupt)
	}
	return m, nil
}

// Check returns an error if the manifest violates its invariants.
func (m *Manifest) Check() error {
	if m.Start < 0 || m.Purged < 0 || m.Purged > m.Through {
		return fmt.Errorf("invalid offsets in the manifest: it starts at %d, ends at %d, and has no tombstones below %d",
			m.Start, m.Through, m.Purged)
	}
	var next id.Offset
	for _, s := range m.Segments {
		if s.First < next || s.Next <= max(s.First, m.Start) || s.Next > m.Through ||
			s.Records < 0 || s.Records > int64(s.Next-s.First) || s.Size <= int64(s.FooterSize) {
			return fmt.Errorf("invalid segment %s in the manifest", s.Name())
		}
		next = s.Next
	}
	return nil
}

// Bytes returns the size of all segments.
func (m *Manifest) Bytes() (n int64) {
	for i := range m.Segments {
		n += m.Segments[i].Size
	}
	return n
}

// Records returns the number of records in all segments.
func (m *Manifest) Records() (n int64) {
	for i := range m.Segments {
		n += m.Segments[i].Records
	}
	return n
}

// Find returns the first segment that ends after an offset, or len(m.Segments).
func (m *Manifest) Find(offset id.Offset) int {
	return sort.Search(len(m.Segments), func(i int) bool { return m.Segments[i].Next > offset })
}

// Lists reports whether s is one of the segments.
func (m *Manifest) Lists(s Segment) bool {
	i := m.Find(s.First)
	return i < len(m.Segments) && m.Segments[i] == s
}

// From returns the manifest without the segments that lie entirely below a log start offset.
func (m *Manifest) From(start id.Offset) *Manifest {
	next := *m
	next.Start, next.Segments = max(m.Start, start), m.Segments[m.Find(start):]
	return &next
}

// Purges reports whether a pass that raises Purged to an offset would remove a tombstone.
func (m *Manifest) Purges(purged id.Offset) bool {
	for i := range m.Segments {
		if t := m.Segments[i].FirstTombstone; t != NoTombstone {
			return t < purged && t+1 < m.Segments[len(m.Segments)-1].Next // the last record stays
		}
	}
	return false
}
