package offline

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// CompactedLoss is what a repair does with the compacted segments of a replica.
type CompactedLoss struct {
	// End is the compacted end after the repair. Lost entries below it cost no records. It is lower
	// than before if the log replaces damaged compacted records.
	End id.Offset
	// Lost are the offsets that become gaps, ascending. With Rebuilt they may include older gaps.
	Lost []partitions.Span
	// Rewritten counts the damaged segments that are replaced by their intact batches.
	Rewritten int
	// Rebuilt is set if the manifest is rebuilt from the segments.
	Rebuilt bool
	// Dropped is set if all segments are left out, because the log still has every record.
	Dropped bool

	start, purged id.Offset
	segments      []SegmentFound
}

// compactedLoss plans the repair of the compacted segments. It returns nil if there is no manifest
// and none is needed.
func (i *Inspection) compactedLoss(holes []Hole) (*CompactedLoss, error) {
	c := i.Compacted
	switch {
	case c == nil || c.Manifest == nil && !c.manifestLost:
		return nil, nil
	case c.damaged() && len(holes) == 0 && i.hasAllRecords():
		return &CompactedLoss{Dropped: true}, nil
	}
	l := &CompactedLoss{Rebuilt: c.manifestLost, start: i.LogStart, segments: c.Segments}
	if m := c.Manifest; m != nil {
		l.End, l.start, l.purged = m.Through, m.Start, m.Purged
	} else if err := l.chooseSegments(i, i.requiredAfterRepair(holes)); err != nil {
		return nil, err
	}
	next := l.start
	for _, s := range l.segments {
		if l.Rebuilt {
			l.lose(i, partitions.Span{First: next, Next: s.First})
		}
		for _, span := range s.Lost {
			l.lose(i, span)
		}
		if s.Err != nil {
			l.Rewritten++
		}
		next = s.Next
	}
	if l.Rebuilt {
		l.lose(i, partitions.Span{First: next, Next: l.End})
	}
	return l, l.preferLog(i)
}

// preferLog lowers End if the log still has records of Lost. The log then serves the offsets from
// End on, and the next pass compacts them again.
//
// Only a part of the log that is complete up to the old End can be used. A record before a hole may
// have been deleted by a tombstone in that hole, which the compacted segments have since purged.
func (l *CompactedLoss) preferLog(i *Inspection) error {
	if len(l.Lost) == 0 {
		return nil
	}
	first, err := i.completeFrom(l.End)
	if err != nil || first >= l.Lost[len(l.Lost)-1].Next {
		return err
	}
	lost := l.Lost
	l.End, l.purged, l.Lost = first, min(l.purged, first), nil
	for _, span := range lost {
		l.lose(i, span)
	}
	if l.End <= l.start {
		l.segments = nil
	}
	return nil
}

// completeFrom returns the lowest valid compacted end from which the log has a batch for every offset
// below end. It returns end if there is none.
func (i *Inspection) completeFrom(end id.Offset) (id.Offset, error) {
	var run partitions.Span // of consecutive batches
	err := i.overlay.frames(i.Stored, i.First, func(f Stretch) (bool, error) {
		s, ok := format.BatchSpan(&f.Frame.Entry)
		if ok && !f.Bad && f.Index <= i.verdict.Last && s.Base >= i.Compacted.RequiredEnd {
			if s.Base != run.Next {
				run.First = s.Base
			}
			run.Next = s.Next
		}
		return run.Next < end, nil
	})
	if run.Next < end {
		return end, err
	}
	return min(run.First, end), err
}

// hasAllRecords reports whether a log without holes needs no compacted segments.
func (i *Inspection) hasAllRecords() bool {
	c := i.Compacted
	front := slices.IndexFunc(i.contents, func(c runSummary) bool { return c.hasOffsets })
	return c.RequiredEnd == 0 && !i.gaps && front >= 0 && i.contents[front].base <= i.LogStart && i.Next >= c.End()
}

// lose adds offsets to Lost, except those below the log start or left to the log.
func (l *CompactedLoss) lose(i *Inspection, s partitions.Span) {
	s.First, s.Next = max(s.First, l.start, i.LogStart), min(s.Next, l.End)
	switch last := len(l.Lost) - 1; {
	case s.First >= s.Next:
	case last >= 0 && l.Lost[last].Next == s.First:
		l.Lost[last].Next = s.Next
	default:
		l.Lost = append(l.Lost, s)
	}
}

// requiredAfterRepair returns the compacted end that the repaired log relies on. If the damage hides
// it, the repaired log will imply it: it is the log's first offset, unless a hole comes first.
func (i *Inspection) requiredAfterRepair(holes []Hole) id.Offset {
	required := i.Compacted.RequiredEnd
	front := slices.IndexFunc(i.contents, func(c runSummary) bool { return c.hasOffsets })
	if required == format.UnknownEnd && front >= 0 && (len(holes) == 0 || i.contents[front].at < holes[0].From) {
		return max(required, i.contents[front].base)
	}
	return required
}

// chooseSegments finds the content of a lost manifest. Segments that do not overlap are the output
// of one pass, or of a pass and the interrupted one after it. Both are valid up to the end of any
// of their segments: a record is missing only if a later one, there or in the log, supersedes it.
// Segments that overlap are refused, because a wrong choice could bring back a deleted key.
func (l *CompactedLoss) chooseSegments(i *Inspection, required id.Offset) error {
	l.segments = slices.DeleteFunc(slices.Clone(l.segments), func(s SegmentFound) bool { return s.Next <= max(s.First, l.start) })
	for n := 1; n < len(l.segments); n++ {
		if a, b := l.segments[n-1], l.segments[n]; b.First < a.Next {
			return fmt.Errorf("%s: %w: cannot rebuild the manifest, because the compacted segments %s and %s overlap; "+
				"restore the manifest from a backup of the directory, or keep the set of segments that covers all "+
				"offsets and move the other set out of the directory (after an interrupted compaction pass, "+
				"the older set is the complete one)",
				i.Stored, ErrBeyondRepair, a.Name, b.Name)
		}
	}
	// A pass continues in the log at the compacted end, so that must not be inside a batch.
	inside := make([]bool, len(l.segments))
	err := i.overlay.frames(i.Stored, i.First, func(f Stretch) (bool, error) {
		if s, ok := format.BatchSpan(&f.Frame.Entry); ok {
			n, _ := slices.BinarySearchFunc(l.segments, s.Base+1, func(s SegmentFound, at id.Offset) int {
				return cmp.Compare(s.Next, at)
			})
			for ; n < len(l.segments) && l.segments[n].Next < s.Next; n++ {
				inside[n] = true
			}
		}
		return true, nil
	})
	l.End = required
	for n := len(l.segments) - 1; n >= 0 && l.segments[n].Next > l.End; n-- {
		if !inside[n] {
			l.End = l.segments[n].Next
		} else if l.segments[n].First >= l.End {
			l.segments = l.segments[:n]
		}
	}
	return err
}

// repairBlockBytes is the block size of a rewritten segment.
var repairBlockBytes = compaction.Limits{}.OrDefaults().BlockBytes

// compacted links or rewrites the compacted segments, and writes their manifest.
func (b *rebuilder) compacted(i *Inspection, l *CompactedLoss) error {
	if l == nil || l.Dropped {
		return nil
	}
	m := compaction.Manifest{Partition: i.Stored.Partition, Start: l.start, Through: l.End, Purged: l.purged}
	for _, s := range l.segments {
		var err error
		segment := s.segment
		if s.Err == nil && s.Next <= l.End {
			err = b.link(s.Name)
		} else {
			segment, err = b.rewriteCompacted(i, s, &m)
		}
		if err != nil {
			return err
		}
		if segment.Size > 0 {
			m.Segments = append(m.Segments, segment)
		}
	}
	return fsys.WriteNewFile(b.sys, filepath.Join(b.to, format.ManifestName), m.AppendTo(nil))
}

// rewriteCompacted copies the intact batches of a segment that lie within a manifest's offsets. The
// result is zero if there are none.
func (b *rebuilder) rewriteCompacted(i *Inspection, s SegmentFound, m *compaction.Manifest) (compaction.Segment, error) {
	file, err := i.logs.CreateCompacted(b.sys, b.to)
	if err != nil {
		return compaction.Segment{}, err
	}
	defer file.Discard()
	w, empty := compaction.NewWriter(file, repairBlockBytes), true
	var scanner batch.Scanner
	_, err = i.scanCompacted(s, func(found CompactedBatch) error {
		if found.Batch == nil || found.Next <= m.Start || found.First >= m.Through {
			return nil
		}
		empty = false
		if found.Next > m.Through {
			return addBelow(w, &scanner, found, m.Through)
		}
		return w.Add(found.Batch, found.newest)
	})
	if err != nil || empty {
		return compaction.Segment{}, err
	}
	audit, err := w.Finish(m.Partition)
	if err != nil {
		return compaction.Segment{}, err
	}
	return audit.Commit(&scanner)
}

// addBelow adds the part of a batch that lies below an offset.
func addBelow(w *compaction.Writer, scanner *batch.Scanner, found CompactedBatch, end id.Offset) error {
	h, err := batch.ParseHeader(found.Batch)
	if err != nil {
		return err
	}
	var packer batch.Packer
	packer.Begin(found.First, &h)
	next := found.First
	err = scanner.Scan(found.Batch, func(r batch.RawRecord) bool {
		if r.Offset < end {
			packer.Add(&r)
			next = r.Offset + 1
		}
		return r.Offset < end
	})
	if err == nil && !packer.Empty() {
		var b []byte
		if b, err = packer.Finish(); err == nil {
			err = w.Add(b, found.newest)
		}
	}
	if err == nil && next < end { // a jump would be reported as a loss
		err = w.Add(batch.Hole(next, end), found.newest)
	}
	return err
}
