package compaction

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Audit reads a new segment back, block by block, and then writes its footer. The segment's Summary
// thus describes what a reader will decode, not what the writer intended.
type Audit struct {
	file    TempFile
	index   Index
	block   int // the next one to read
	buf     []byte
	summary Summary
	tally   tally
	content uint64 // contentSum of the records
}

func newAudit(file TempFile, p id.Partition, blocks []Block) *Audit {
	a := &Audit{file: file, index: Index{Partition: p, Blocks: blocks, positions: []int64{0}}}
	a.summary = Summary{First: blocks[0].First, Next: blocks[0].First, Newest: math.MinInt64, FirstTombstone: NoTombstone}
	for i, b := range blocks {
		a.index.positions = append(a.index.positions, a.index.positions[i]+int64(b.Size))
		a.summary.Newest = max(a.summary.Newest, b.Newest)
	}
	return a
}

// contentSum is a checksum of everything in a record.
func contentSum(r *batch.RawRecord) uint64 {
	return mix(mix(uint64(r.Offset)) + mix(uint64(r.Timestamp)<<1) ^ uint64(crc32.Checksum(r.Fields, castagnoli)))
}

// done reports whether all blocks were read.
func (a *Audit) done() bool { return a.block == len(a.index.Blocks) }

// step reads one block and returns its size. Its errors never unwrap to ErrCorrupt, because no
// replica depends on the file yet.
func (a *Audit) step(s *batch.Scanner) (int, error) {
	size := int(a.index.Blocks[a.block].Size)
	a.buf = slices.Grow(a.buf[:0], size)
	batches, err := a.index.Read(a.file, a.block, a.block+1, a.buf)
	for i := 0; i < len(batches) && err == nil; i++ {
		err = a.check(batches[i], s)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot read back the new segment at offset %d: %v", a.summary.First, err)
	}
	a.block++
	return size, nil
}

func (a *Audit) check(b []byte, s *batch.Scanner) error {
	h, _ := batch.ParseHeader(b)
	if h.BaseOffset < a.summary.Next {
		return fmt.Errorf("the batch at offset %d overlaps the previous batch", h.BaseOffset)
	}
	a.summary.Next = h.NextOffset()
	return s.Scan(b, func(r batch.RawRecord) bool {
		e := newKeyEntry(&r, 0, false)
		a.tally.add(&e)
		a.content += contentSum(&r)
		if r.Tombstone && r.Key != nil && a.summary.FirstTombstone == NoTombstone {
			a.summary.FirstTombstone = r.Offset
		}
		return true
	})
}

// Commit reads the remaining blocks, writes the footer and commits the file.
func (a *Audit) Commit(s *batch.Scanner) (Segment, error) {
	for !a.done() {
		if _, err := a.step(s); err != nil {
			return Segment{}, err
		}
	}
	a.summary.Records, a.summary.Sum = a.tally.records, a.tally.sum
	footer, segment := appendFooter(nil, a.index.Partition, a.summary, a.index.Blocks)
	if err := a.file.Append(footer); err != nil {
		return Segment{}, err
	}
	return segment, a.file.Commit(segment)
}
