package disk

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// Holes implements partitions.Log. wal.SegmentRepair decides what is missing.
func (t *Twin) Holes() ([]partitions.Hole, error) {
	if err := t.repairable(); err != nil {
		return nil, err
	}
	var holes []partitions.Hole
	for from := t.first; from <= t.last(); {
		m, err := t.examine(from)
		if err != nil {
			return nil, err
		}
		for _, h := range m.Holes() {
			if n := len(holes); n > 0 && holes[n-1].Last+1 == h.First {
				holes[n-1].Last = h.Last
			} else {
				holes = append(holes, h)
			}
		}
		from = m.End()
	}
	if n := len(holes); n > 0 && holes[n-1].Last > t.state.Commit {
		return nil, fmt.Errorf("cannot repair the damaged entries %d to %d, because only entries up to %d are known "+
			"to be committed: %w",
			holes[n-1].First, holes[n-1].Last, t.state.Commit, partitions.ErrDamaged)
	}
	return holes, nil
}

func (t *Twin) repairable() error {
	switch d := t.recovered.Damage; {
	case t.closed:
		return partitions.ErrClosed
	case d != nil && d.Kind != partitions.DamageHole:
		return fmt.Errorf("%s: %w", d.Reason, partitions.ErrDamaged)
	}
	return nil
}

// examine finds the missing entries in the segment that holds index, or before the first segment.
func (t *Twin) examine(index id.Index) (*wal.SegmentRepair, error) {
	i := -1
	for i+1 < len(t.segments) && t.segments[i+1].first <= index {
		i++
	}
	want := t.last() + 1
	if i+1 < len(t.segments) {
		want = t.segments[i+1].first
	}
	s := wal.SegmentBytes{First: t.first}
	if i >= 0 {
		b, _ := t.device.volume.ReadFile(t.path(t.segments[i].first))
		s = wal.SegmentBytes{First: t.segments[i].first, Bytes: b[:min(int64(len(b)), t.segments[i].size)]}
	}
	return wal.NewSegmentRepair(t.owner, s, want)
}

// Fill implements partitions.Log.
func (t *Twin) Fill(entries []partitions.Entry) error {
	if err := t.repairable(); err != nil {
		return err
	}
	if t.poison != nil {
		return fmt.Errorf("%w: %w", partitions.ErrPoisoned, t.poison)
	}
	terms := t.terms
	terms.Highest = t.state.Term
	for _, e := range entries {
		if e.Index > t.state.Commit {
			return fmt.Errorf("entry %d is beyond the last known committed entry %d: %w",
				e.Index, t.state.Commit, wal.ErrRange)
		}
		if t.repairing == nil || !t.repairing.Covers(e.Index) {
			var err error
			if t.repairing, err = t.examine(e.Index); err != nil {
				return err
			}
			if t.recovered.Damage == nil && t.repairing.Covers(t.last()) {
				t.repairing = nil
				return fmt.Errorf("entry %d is in the active segment: %w", e.Index, wal.ErrRange)
			}
		}
		if err := t.repairing.Put(e, terms); err != nil {
			return err
		}
		if files := t.repairing.Due(t.segmentBytes); files != nil {
			t.repairing = nil
			for _, f := range files {
				if err := t.replaceSegment(f); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// replaceSegment replaces a damaged or missing segment, and records the positions of its entries.
func (t *Twin) replaceSegment(s wal.SegmentBytes) error {
	size := int64(len(s.Bytes))
	b := s.Bytes
	if end := t.segments[len(t.segments)-1]; s.First == end.first { // keep the bytes after the recovered end
		old, _ := t.device.volume.ReadFile(t.path(s.First))
		b = append(b, old[min(int64(len(old)), end.size):]...)
	}
	if err := t.replace(SegmentFile(s.First), b); err != nil {
		return err
	}
	t.disk.checks.count(EventHoleFilled)
	i := 0
	for i < len(t.segments) && t.segments[i].first < s.First {
		i++
	}
	if i == len(t.segments) || t.segments[i].first != s.First {
		t.segments = append(t.segments[:i], append([]*twinSegment{{first: s.First}}, t.segments[i:]...)...)
	}
	t.segments[i].size = size
	for at := 0; at < len(s.Bytes); {
		frame, n, length, err := t.frameAt(s.Bytes, at)
		if err != nil {
			return err
		}
		t.entries[frame.Entry.Index-t.first] = placed(s.First, int64(at+n), int64(length), &frame.Entry)
		at += n + length
	}
	return nil
}
