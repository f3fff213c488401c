package tier

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// MaxSegments limits the segments of one partition.
const MaxSegments = 1 << 16

// Segment describes an uploaded segment.
type Segment struct {
	Upload Name
	compaction.Segment
}

// Manifest lists the segments of a partition. It is immutable.
//
// Invariant: the segments are in order, do not overlap, and end after Start and at or before End.
// Offsets from Start to End that no segment covers are a recorded gap.
type Manifest struct {
	Partition  id.Partition
	Name       Name
	Start, End id.Offset // as in State
	Segments   []Segment
}

// A manifest, little endian. The CRC covers everything after it.
//
//	+---------+------------+-------------+-----------+---------------+
//	| magic 4 | crc32c u32 | version u32 | topic u64 | partition i32 |
//	+---------++-----------+-+-----------+---------+-+---------------+
//	| term u64 | attempt u64 | start i64 | end i64 |
//	+----------+-------------+-----------+---------+---------+
//	| term u64 | attempt u64 | as in a compaction.Manifest   |  for each segment
//	+----------+-------------+-------------------------------+
const (
	manifestVersion  = 1
	manifestHeadSize = 12 + 12 + 16 + 16
	listedSize       = 16 + 76
)

var (
	manifestMagic = [4]byte{0xF5, 'T', 'R', 'T'}
	castagnoli    = crc32.MakeTable(crc32.Castagnoli)
)

type manifestHead struct {
	Partition  id.Partition
	Name       Name
	Start, End id.Offset
}

func manifestSize(segments int64) int64 { return manifestHeadSize + segments*listedSize }

// Encode returns the manifest's bytes, and the state that names them.
func (m *Manifest) Encode() ([]byte, State) {
	le := binary.LittleEndian
	b := append(make([]byte, 0, manifestSize(int64(len(m.Segments)))), manifestMagic[:]...)
	b = le.AppendUint32(le.AppendUint32(b, 0), manifestVersion)
	b = appendFixed(appendFixed(b, manifestHead{m.Partition, m.Name, m.Start, m.End}), m.Segments)
	le.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	return b, m.state(b)
}

func (m *Manifest) state(encoded []byte) State {
	s := State{
		Name: m.Name, ManifestSize: uint32(len(encoded)), ManifestCRC: binary.LittleEndian.Uint32(encoded[4:]),
		Start: m.Start, End: m.End, Segments: int64(len(m.Segments)), Newest: math.MinInt64,
	}
	for i := range m.Segments {
		s.Bytes, s.Newest = s.Bytes+m.Segments[i].Size, max(s.Newest, m.Segments[i].Newest)
	}
	if len(m.Segments) > 0 {
		s.FirstEnd = m.Segments[0].Next
	}
	return s
}

// ParseManifest decodes a manifest, and returns the state that names it. Errors unwrap to ErrCorrupt
// or compaction.ErrVersion.
func ParseManifest(b []byte) (*Manifest, State, error) {
	le := binary.LittleEndian
	if len(b) < 12 || [4]byte(b) != manifestMagic || le.Uint32(b[4:]) != crc32.Checksum(b[8:], castagnoli) {
		return nil, State{}, fmt.Errorf("checksum mismatch in the manifest: %w", ErrCorrupt)
	}
	if version := le.Uint32(b[8:]); version != manifestVersion {
		return nil, State{}, fmt.Errorf("manifest version %d: %w", version, compaction.ErrVersion)
	}
	count := int64(len(b)-manifestHeadSize) / listedSize
	if count > MaxSegments || manifestSize(count) != int64(len(b)) {
		return nil, State{}, fmt.Errorf("invalid manifest size %d: %w", len(b), ErrCorrupt)
	}
	var head manifestHead
	_, _ = binary.Decode(b[12:], le, &head) // the size was checked
	m := &Manifest{Partition: head.Partition, Name: head.Name, Start: head.Start, End: head.End}
	if count > 0 {
		m.Segments = make([]Segment, count)
		_, _ = binary.Decode(b[manifestHeadSize:], le, m.Segments)
	}
	if err := m.check(); err != nil {
		return nil, State{}, err
	}
	return m, m.state(b), nil
}

func (m *Manifest) check() error {
	if m.Start < 0 || m.Start > m.End {
		return fmt.Errorf("the manifest starts at %d and ends at %d: %w", m.Start, m.End, ErrCorrupt)
	}
	var next id.Offset
	for _, s := range m.Segments {
		if s.First < next || s.Next <= max(s.First, m.Start) || s.Next > m.End || s.Size <= int64(s.FooterSize) {
			return fmt.Errorf("the manifest has an invalid segment at offset %d: %w", s.First, ErrCorrupt)
		}
		next = s.Next
	}
	return nil
}

// find returns the first segment that ends after an offset, or len(m.Segments).
func (m *Manifest) find(offset id.Offset) int {
	return sort.Search(len(m.Segments), func(i int) bool { return m.Segments[i].Next > offset })
}

// Next returns the manifest that follows m under a new name. It omits the segments below a
// committed log start, and adds a segment unless that is nil.
func (m *Manifest) Next(name Name, logStart id.Offset, added *Segment) *Manifest {
	next := &Manifest{Partition: m.Partition, Name: name, End: m.End, Segments: slices.Clip(m.Segments)}
	if added != nil {
		next.End, next.Segments = added.Next, append(next.Segments, *added)
	}
	next.Start = min(max(m.Start, logStart), next.End)
	next.Segments = next.Segments[next.find(next.Start):]
	return next
}

// Extends reports whether m can have followed a state, and returns how many segments it adds.
func (m *Manifest) Extends(s State) (added int, ok bool) {
	n := m.find(s.End)
	added = len(m.Segments) - n
	if m.End < s.End || added > 0 && m.Segments[n].First < s.End {
		return added, false
	}
	return added, n == 0 || !m.Segments[n-1].Upload.After(s.Name)
}

// Through returns the part of m that lies below a tier end.
func (m *Manifest) Through(end id.Offset) *Manifest {
	return &Manifest{
		Partition: m.Partition, Name: m.Name, Start: min(m.Start, end), End: end, Segments: m.Segments[:m.find(end)],
	}
}
