package partitions

import (
	"encoding/binary"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// A replica tracks the gaps in its offsets, so that record counts and lag can omit them. The list
// affects nothing else, so replicas need not agree on it. It has three sources: the entries that
// the replica applies, its checkpoint (from feature level 10 on), and findLargeGaps.

// findLargeGaps adds to known the gaps of at least id.MaxRecords offsets between start and end. It
// finds those that a checkpoint below feature level 10 does not list. It reads about 50 batches for
// each, and nothing if there is none. After a read error it returns what it has found.
func findLargeGaps(log Log, known id.Gaps, start, end id.Offset) id.Gaps {
	var err error
	// nextBatch returns the first offset at or after at that a batch covers, or end.
	nextBatch := func(at id.Offset) id.Offset {
		var batches [][]byte
		if err == nil {
			batches, err = log.ReadBatches(at, end, 1)
		}
		if len(batches) == 0 {
			return end
		}
		h, _ := batch.ParseHeader(batches[0])
		return max(at, h.BaseOffset)
	}
	for at := start; int64(end-at)-known.Skipped(at, end) >= id.MaxRecords; {
		probe := at + id.MaxRecords - 1
		next := nextBatch(probe)
		if next == probe {
			at = probe + 1
			continue
		}
		first := at + id.Offset(sort.Search(int(probe-at), func(i int) bool {
			return nextBatch(at+id.Offset(i)) == next
		}))
		if err != nil {
			break
		}
		known, at = known.With(id.Gap{First: first, Next: next}), next
	}
	return known
}

// findLargeGaps completes the list of gaps from the log.
func (a *applied) findLargeGaps(log Log) { a.gaps = findLargeGaps(log, a.gaps, a.logStart, a.next) }

// SetGaps stores the gaps that lie between the checkpoint's log start and its next offset.
func (c *Checkpoint) SetGaps(all id.Gaps) {
	c.TracksGaps, c.Gaps = true, nil
	for _, g := range all.From(c.LogStart) {
		c.Gaps = c.Gaps.With(id.Gap{First: g.First, Next: min(g.Next, c.NextOffset)})
	}
}

// extendsCheckpoints reports whether checkpoints may have the sections of feature level 10.
func (r *Replica) extendsCheckpoints() bool {
	return r.applied.extended || r.options.ExtendCheckpoints != nil && r.options.ExtendCheckpoints()
}

// The checkpoint section of gaps, little endian:
//
//	+-----------+----------------------------------+
//	| count u32 | count × { first i64, next i64 }  |
//	+-----------+----------------------------------+
func encodeGaps(c *Checkpoint, dst []byte) []byte {
	if !c.TracksGaps {
		return dst
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(c.Gaps)))
	for _, g := range c.Gaps {
		dst = Gap(g).AppendTo(dst)
	}
	return dst
}

func decodeGaps(c *Checkpoint, d *fixed.Decoder) {
	for range d.Count(gapBytes) {
		c.Gaps = append(c.Gaps, id.Gap{First: id.Offset(d.U64()), Next: id.Offset(d.U64())})
	}
	c.TracksGaps, d.Short = true, d.Short || !c.Gaps.Valid()
}
