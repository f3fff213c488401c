package keyindex

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// Compacted says how far compaction has come. Both offsets are those of a compaction.Manifest.
type Compacted struct{ Through, Purged id.Offset }

// CompactedOf returns the state of a manifest.
func CompactedOf(m *compaction.Manifest) Compacted { return Compacted{m.Through, m.Purged} }

// Run holds the pairs of a span of offsets. It is immutable.
type Run struct {
	partitions.Span
	// Number is that of its file, or 0 for a run in memory.
	Number    uint64
	placement batch.Placement
	// compacted is the latest state of the log that any of its pairs was taken from.
	compacted Compacted
	pairs     int64
	misplaced int64 // pairs with misplacedHash
	// sparseEnd is the end of its last batch that has offsets without records, or 0.
	sparseEnd id.Offset

	// These are set only for a run in memory.
	memory   []pair // by offset; a longer run may continue in the same array
	scanned  int    // bytes of the log
	batchEnd id.Offset
}

// BatchEnd returns the last offset between two batches that the scan of a run in memory has reached. A full run may end
// after it, within a batch.
func (r *Run) BatchEnd() id.Offset { return r.batchEnd }

// outdated reports whether compaction may have removed records of the run since it was built.
func (r *Run) outdated(now Compacted) bool { return r.First < now.Through && r.compacted != now }

// part is the span of offsets for which a run answers.
type part struct {
	partitions.Span
	run *Run
}

// Index is the runs of a replica. It is immutable, and the zero value is empty.
//
// Invariant: the parts are not empty, lie within their runs, ascend and do not overlap.
type Index struct{ parts []part }

// With returns the index in which a run answers for its whole span.
func (x Index) With(r *Run) Index {
	parts := make([]part, 0, len(x.parts)+2)
	for _, p := range x.parts {
		if p.First < r.First {
			parts = append(parts, part{partitions.Span{First: p.First, Next: min(p.Next, r.First)}, p.run})
		}
	}
	parts = append(parts, part{r.Span, r})
	for _, p := range x.parts {
		if p.Next > r.Next {
			parts = append(parts, part{partitions.Span{First: max(p.First, r.Next), Next: p.Next}, p.run})
		}
	}
	return Index{parts}
}

// Without returns the index with holes in place of a run, and reports whether it had that run.
func (x Index) Without(r *Run) (Index, bool) {
	parts := slices.DeleteFunc(slices.Clone(x.parts), func(p part) bool { return p.run == r })
	return Index{parts}, len(parts) < len(x.parts)
}

// For returns the index without the runs that were built for another placement.
func (x Index) For(placement batch.Placement) Index {
	return Index{slices.DeleteFunc(slices.Clone(x.parts), func(p part) bool { return p.run.placement != placement })}
}

// From returns the index without the offsets below a log start.
func (x Index) From(start id.Offset) Index {
	if len(x.parts) == 0 || x.parts[0].First >= start {
		return x
	}
	parts := slices.DeleteFunc(slices.Clone(x.parts), func(p part) bool { return p.Next <= start })
	if len(parts) > 0 {
		parts[0].First = max(parts[0].First, start)
	}
	return Index{parts}
}

// Empty reports whether the index has no runs.
func (x Index) Empty() bool { return len(x.parts) == 0 }

// End returns the offset up to which the index is complete, for a log that begins at start.
func (x Index) End(start id.Offset) id.Offset {
	for _, p := range x.parts {
		if p.First > start {
			break
		}
		start = max(start, p.Next)
	}
	return start
}

// denseFrom reports whether no batch that ends after an offset has offsets without records.
func (x Index) denseFrom(at id.Offset) bool {
	return !slices.ContainsFunc(x.parts, func(p part) bool { return p.run.sparseEnd > at })
}

// Uses reports whether a file belongs to the index.
func (x Index) Uses(number uint64) bool {
	return slices.ContainsFunc(x.parts, func(p part) bool { return p.run.Number == number })
}

// MemoryBytes returns the size of the runs in memory.
func (x Index) MemoryBytes() (n int64) {
	for _, p := range x.parts {
		n += int64(cap(p.run.memory)) * pairBytes
	}
	return n
}

// Load returns the index in a log's files. end and compacted describe the log as it was opened. Load removes the
// files that are damaged, and those that may lack records of that log.
func Load(files partitions.KeyFiles, replica id.Replica, end id.Offset, compacted Compacted) (x Index, err error) {
	removed := false
	for _, file := range files.List() {
		r, err := readRun(files, file, replica)
		if err == nil && r.Next <= end && r.compacted.Through <= compacted.Through && r.compacted.Purged <= compacted.Purged {
			x = x.With(r)
			continue
		}
		if err := files.Remove(file.Number); err != nil {
			return Index{}, err
		}
		removed = true
	}
	if removed {
		err = files.Sync()
	}
	return x, err
}
