package partitions

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// The checkpoint's section of aborted ranges, little endian:
//
//	+-----------+-----------------------------------------------------------------+--------+
//	| count u32 | count × { index u64, first i64, last i64, stable i64, crc u32 } | ranges |
//	+-----------+-----------------------------------------------------------------+--------+
//
// A file of aborted ranges. Its CRC-32C is in the checkpoint, which also rejects an intact file that
// another replay has cut differently. The checkpoint's section number fixes the layout.
//
//	+---------+-----------+--------+
//	| magic 4 | index u64 | ranges |
//	+---------+-----------+--------+
//
//	ranges: count u32 | count × { producer i64, first i64, last i64 }
const (
	abortedMagic      = "\xf5TRA"
	abortedFileBytes  = 4*8 + 4
	abortedRangeBytes = 3 * 8
)

func abortedChecksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// AppendTo appends the content of an unsaved file to dst.
func (f *AbortedFile) AppendTo(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(append(dst, abortedMagic...), uint64(f.Index))
	return appendAbortedRanges(dst, f.Unsaved)
}

// Verify checks the content of the file. The error unwraps to ErrAbortedFile.
func (f *AbortedFile) Verify(b []byte) error {
	if crc := abortedChecksum(b); crc != f.CRC {
		return fmt.Errorf("checksum %08x, expected %08x: %w", crc, f.CRC, ErrAbortedFile)
	}
	return nil
}

// Parse verifies and decodes the content of the file. The error unwraps to ErrAbortedFile.
func (f *AbortedFile) Parse(b []byte) ([]AbortedRange, error) {
	if err := f.Verify(b); err != nil {
		return nil, err
	}
	d := fixed.Decoder{Rest: b}
	magic, index, ranges := string(d.Take(len(abortedMagic))), id.Index(d.U64()), decodeAbortedRanges(&d)
	if d.Short || len(d.Rest) > 0 || magic != abortedMagic || index != f.Index {
		return nil, fmt.Errorf("cannot decode %d bytes: %w", len(b), ErrAbortedFile)
	}
	return ranges, nil
}

func appendAbortedRanges(dst []byte, ranges []AbortedRange) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, uint32(len(ranges)))
	for _, r := range ranges {
		dst = le.AppendUint64(le.AppendUint64(le.AppendUint64(dst, uint64(r.Producer)), uint64(r.First)), uint64(r.Last))
	}
	return dst
}

func decodeAbortedRanges(d *fixed.Decoder) []AbortedRange {
	ranges := make([]AbortedRange, d.Count(abortedRangeBytes))
	for i := range ranges {
		r := AbortedRange{Producer: id.Producer(d.U64()), First: id.Offset(d.U64()), Last: id.Offset(d.U64())}
		d.Short = d.Short || r.First > r.Last || i > 0 && r.Last < ranges[i-1].Last
		ranges[i] = r
	}
	return fixed.NilIfEmpty(ranges)
}

func encodeAborted(c *Checkpoint, dst []byte) []byte {
	if c.Aborted.empty() {
		return dst
	}
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, uint32(len(c.Aborted.Files)))
	for _, f := range c.Aborted.Files {
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(f.Index)), uint64(f.First))
		dst = le.AppendUint32(le.AppendUint64(le.AppendUint64(dst, uint64(f.Last)), uint64(f.Stable)), f.CRC)
	}
	return appendAbortedRanges(dst, c.Aborted.Recent)
}

func decodeAborted(c *Checkpoint, d *fixed.Decoder) {
	for range d.Count(abortedFileBytes) {
		c.Aborted.Files = append(c.Aborted.Files, AbortedFile{
			Index: id.Index(d.U64()), First: id.Offset(d.U64()), Last: id.Offset(d.U64()), Stable: id.Offset(d.U64()),
			CRC: d.U32(),
		})
	}
	c.Aborted.Recent = decodeAbortedRanges(d)
	d.Short = d.Short || c.Aborted.empty()
}
