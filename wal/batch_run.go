package wal

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/batch"
	"troupe/wal/internal/format"
)

// takeRun continues a query over the run of batches at the cursor that are buffered, intact and
// within the query's limit. It verifies the same as cursor.next, without decoding the rest of each
// frame. At any other entry it returns, and leaves that entry to batchesOfSegment.
func (q *query) takeRun(c *cursor) {
	seed := format.ChecksumSeed(c.Owner)
	var free []byte // the buffer from the end of the last small batch taken
	for !q.done && q.slack >= 0 {
		rest := c.Bytes[c.At:]
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return
		}
		end := n + int(size)
		frame := rest[n:end:end]
		if len(frame)-FrameOverhead > q.left || !format.IsBatchFrame(frame, seed, c.Expect) {
			return
		}
		payload := frame[FrameOverhead:]
		base, next, ok := batch.Offsets(payload)
		if !ok {
			return
		}
		if len(q.batches) == cap(q.batches) && len(q.batches) >= minRunToExtrapolate {
			q.batches = slices.Grow(q.batches, q.expectedBatches(c, len(payload)))
		}
		c.At, c.Expect = c.At+end, c.Expect+1
		taken := len(q.batches)
		q.take(format.Span{Base: base, Next: next}, payload)
		if len(q.batches) == taken || len(payload) > maxPackedBatch || q.buffers == nil {
			free = nil
			continue
		}
		if free == nil {
			free = rest[n+FrameOverhead:]
		}
		// The copy ends at or before the cursor, which never moves back.
		q.batches[taken], free = free[:copy(free, payload)], free[len(payload):]
	}
}

// maxPackedBatch is the size up to which a leased read moves each verified batch to the end of the
// one before it, over the frame header between them. A run can then be sent as one slice. The move is
// cheap, because the checksum has just brought the batch into the CPU's cache.
const maxPackedBatch = 2 << 10

// minRunToExtrapolate is the number of batches after which takeRun expects the rest of its query
// to hold batches like the last, and allocates their list at once.
const minRunToExtrapolate = 4

// expectedBatches returns how many more batches of the given size the query can take from the
// cursor's segment.
func (q *query) expectedBatches(c *cursor, size int) int {
	inSegment := (c.size - c.base - int64(c.At)) / int64(size+FrameOverhead)
	return int(min(inSegment, int64(q.left/size))) + 1
}
