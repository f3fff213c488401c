package compaction

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"troupe/partitions/id"
)

// A compacted segment is a sequence of blocks and a footer. A block is one or more whole record
// batches. The footer, little endian:
//
//	+-----------+---------------+
//	| topic u64 | partition i32 |
//	+-----------+----------+----+--------+------------+---------------------+---------+
//	| first i64 | next i64 | records i64 | newest i64 | first tombstone i64 | sum u64 |  Summary
//	+-----------+----------+------------++---------+--+---------+-----------+---------+
//	| first i64 | next i64 | newest i64 | size u32 | crc32c u32 |  for each Block
//	+-----------+------+---+---------+--+----------+-+---------++
//	| footer size u32  | version u32 | crc32c u32    | magic 4 |  the CRC covers the footer before it
//	+------------------+-------------+---------------+---------+
//
// A block's CRC covers all its bytes; a batch's own CRC omits the base offset. Nothing in the file
// depends on the replica, so replicas can exchange files. The last 16 bytes keep their layout in
// future versions.
const (
	segmentVersion = 1
	footerHeadSize = 12 + 48
	blockIndexSize = 32
	trailerSize    = 16
	// maxFooterSize bounds what a corrupt size can make a reader allocate.
	maxFooterSize = 64 << 20
)

// SegmentPrefix begins the file name of every compacted segment.
const SegmentPrefix = "compacted-"

var (
	segmentMagic = [4]byte{0xF5, 'T', 'R', 'K'}
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	le           = binary.LittleEndian
)

// NoTombstone is Summary.FirstTombstone of a segment without tombstones.
const NoTombstone id.Offset = -1

// Summary describes the records of a segment.
type Summary struct {
	// First is the base offset of the first batch, and Next the offset after the last batch.
	First, Next id.Offset
	Records     int64
	Newest      id.Timestamp // the max of Block.Newest
	// FirstTombstone is the offset of the first tombstone that has a key, or NoTombstone.
	FirstTombstone id.Offset
	Sum            uint64 // over the keys and offsets of all records, independent of their order
}

// Segment identifies and describes a compacted segment.
type Segment struct {
	Summary
	Size       int64 // of the file
	FooterSize uint32
	ID         [16]byte // the start of the footer's SHA-256
}

// Name returns the segment's file name.
func (s Segment) Name() string { return fmt.Sprintf("%s%020d-%x", SegmentPrefix, s.First, s.ID) }

// Block is an entry of a segment's index.
type Block struct {
	First, Next id.Offset // as in Summary
	// Newest is the largest timestamp. A record without one counts by the time of its append.
	Newest    id.Timestamp
	Size, CRC uint32
}

// appendFooter appends the footer that follows the blocks, and describes the resulting segment.
func appendFooter(dst []byte, p id.Partition, summary Summary, blocks []Block) ([]byte, Segment) {
	at := len(dst)
	dst = appendFixed(appendFixed(appendFixed(dst, p), summary), blocks)
	dst = le.AppendUint32(dst, uint32(len(dst)-at+trailerSize))
	dst = le.AppendUint32(dst, segmentVersion)
	dst = le.AppendUint32(dst, crc32.Checksum(dst[at:], castagnoli))
	dst = append(dst, segmentMagic[:]...)
	return dst, describe(dst[at:], summary, blocks)
}

func describe(footer []byte, summary Summary, blocks []Block) Segment {
	hash := sha256.Sum256(footer)
	s := Segment{Summary: summary, Size: int64(len(footer)), FooterSize: uint32(len(footer)), ID: [16]byte(hash[:])}
	for _, b := range blocks {
		s.Size += int64(b.Size)
	}
	return s
}

// appendFixed encodes a value that consists of fixed-size numbers.
func appendFixed(dst []byte, v any) []byte {
	dst, err := binary.Append(dst, le, v)
	if err != nil {
		panic(err)
	}
	return dst
}

// decodeFixed is the inverse of appendFixed, for a b that is long enough. It returns the rest of b.
func decodeFixed(b []byte, v any) []byte {
	n, err := binary.Decode(b, le, v)
	if err != nil {
		panic(err)
	}
	return b[n:]
}

// ReadFooter reads the index of a segment file of a given size, without a manifest. Errors unwrap to
// ErrCorrupt or ErrVersion, or come from the file.
func ReadFooter(file io.ReaderAt, size int64) (*Index, error) {
	var trailer [trailerSize]byte
	if size < footerHeadSize+trailerSize {
		return nil, fmt.Errorf("the file has only %d bytes: %w", size, ErrCorrupt)
	}
	if err := readFull(file, trailer[:], size-trailerSize); err != nil {
		return nil, err
	}
	n := int64(le.Uint32(trailer[:]))
	if [4]byte(trailer[12:]) != segmentMagic || n < trailerSize || n > min(size, maxFooterSize) {
		return nil, fmt.Errorf("the file has no valid footer: %w", ErrCorrupt)
	}
	footer := make([]byte, n)
	if err := readFull(file, footer, size-n); err != nil {
		return nil, err
	}
	x, err := parseFooter(footer)
	if err == nil && x.Segment.Size != size {
		return nil, fmt.Errorf("the file has %d bytes, expected %d: %w", size, x.Segment.Size, ErrCorrupt)
	}
	return x, err
}

func parseFooter(footer []byte) (*Index, error) {
	trailer := footer[len(footer)-trailerSize:]
	if crc32.Checksum(footer[:len(footer)-8], castagnoli) != le.Uint32(trailer[8:]) {
		return nil, fmt.Errorf("checksum mismatch in the footer: %w", ErrCorrupt)
	}
	if version := le.Uint32(trailer[4:]); version != segmentVersion {
		return nil, fmt.Errorf("segment version %d: %w", version, ErrVersion)
	}
	indexSize := len(footer) - footerHeadSize - trailerSize
	if indexSize <= 0 || indexSize%blockIndexSize != 0 {
		return nil, fmt.Errorf("invalid footer size %d: %w", len(footer), ErrCorrupt)
	}
	var summary Summary
	x := &Index{Blocks: make([]Block, indexSize/blockIndexSize)}
	decodeFixed(decodeFixed(decodeFixed(footer, &x.Partition), &summary), x.Blocks)
	x.Segment = describe(footer, summary, x.Blocks)
	x.positions = make([]int64, 1, len(x.Blocks)+1)
	next := summary.First
	for i, b := range x.Blocks {
		if b.First < next || b.Next <= b.First {
			return nil, fmt.Errorf("block %d is out of order: %w", i, ErrCorrupt)
		}
		next = b.Next
		x.positions = append(x.positions, x.positions[i]+int64(b.Size))
	}
	if summary.First < 0 || summary.First != x.Blocks[0].First || summary.Next != next {
		return nil, fmt.Errorf("the blocks do not cover offsets %d to %d: %w", summary.First, summary.Next, ErrCorrupt)
	}
	return x, nil
}

// ReadIndex reads the index of a segment, and checks that the file is that segment. Errors are as
// for ReadFooter.
func ReadIndex(file io.ReaderAt, s Segment) (*Index, error) {
	x, err := ReadFooter(file, s.Size)
	if err == nil && x.Segment != s {
		err = fmt.Errorf("the footer does not match the manifest: %w", ErrCorrupt)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name(), err)
	}
	return x, nil
}

// Verify reads a whole segment and checks all its checksums. Errors are as for ReadFooter.
func Verify(file io.ReaderAt, s Segment) error {
	x, err := ReadIndex(file, s)
	if err != nil {
		return err
	}
	var buf []byte
	for i := range x.Blocks {
		buf = slices.Grow(buf[:0], int(x.Blocks[i].Size))
		if _, err := x.Read(file, i, i+1, buf); err != nil {
			return err
		}
	}
	return nil
}

// readFull fills b. A file that is too short is corrupt.
func readFull(file io.ReaderAt, b []byte, at int64) error {
	n, err := file.ReadAt(b, at)
	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("the file ends before byte %d: %w", at+int64(len(b)), ErrCorrupt)
	}
	return err
}
