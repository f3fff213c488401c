package replica

import (
	"sort"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A replica tracks the gaps in its offsets, so that record counts and lag can omit them. The list
// affects nothing else, so replicas need not agree on it. It has three sources: the entries that
// the replica applies, its checkpoint (from feature level 10 on), and findLargeGaps.

// findLargeGaps adds to known the gaps of at least id.MaxRecords offsets between start and end. It
// finds those that a checkpoint below feature level 10 does not list. It reads about 50 batches for
// each, and nothing if there is none. After a read error it returns what it has found.
func findLargeGaps(log partitions.Log, known id.Gaps, start, end id.Offset) id.Gaps {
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
func (a *applied) findLargeGaps(log partitions.Log) {
	a.gaps = findLargeGaps(log, a.gaps, a.logStart, a.next)
}

// extendsCheckpoints reports whether checkpoints may have the sections of feature level 10.
func (r *Replica) extendsCheckpoints() bool {
	return r.applied.extended || r.options.ExtendCheckpoints != nil && r.options.ExtendCheckpoints()
}
