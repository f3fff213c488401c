package wal

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/batch"
)

// takeRun continues a query over the run of batches at the cursor that are buffered, intact and
// within the query's limit. It verifies the same as cursor.next, without decoding the rest of each
// frame. At any other entry it returns, and leaves that entry to batchesOfSegment.
func (q *query) takeRun(c *cursor) {
	seed := checksumSeed(c.owner)
	for !q.done && q.slack >= 0 {
		rest := c.bytes[c.at:]
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return
		}
		end := n + int(size)
		frame := rest[n:end:end]
		if len(frame)-FrameOverhead > q.left || !isBatchFrame(frame, seed, c.expect) {
			return
		}
		payload := frame[FrameOverhead:]
		h, err := batch.ParseHeader(payload)
		if err != nil {
			return
		}
		if len(q.batches) == cap(q.batches) && len(q.batches) >= minRunToExtrapolate {
			q.batches = slices.Grow(q.batches, min(len(rest), q.left)/len(payload))
		}
		c.at, c.expect = c.at+end, c.expect+1
		q.take(span{base: h.BaseOffset, next: h.NextOffset()}, payload)
	}
}

// minRunToExtrapolate is the number of batches after which takeRun expects the rest of its buffer
// to hold batches like the last, and allocates their list at once.
const minRunToExtrapolate = 32
