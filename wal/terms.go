package wal

import (
	"encoding/binary"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// termFinder finds the first index of each term in a log, by binary search over the segments. Terms
// never decrease, so there is no other term between two segments that start with the same one, and
// a log with few terms needs few reads. It searches only the part that the terms file does not cover.
//
// If the start of a segment is corrupt, the next valid entry is used, even from a later segment. If
// a term may have begun inside corrupt bytes, the terms are unknown, which is amnesia.
type termFinder struct {
	*opening
	found  termStarts
	damage *partitions.Damage // of a segment that had to be read
}

// start is the first valid entry in a segment or, failing that, in a later one.
type start struct {
	index id.Index
	term  id.Term
}

// find lists the terms of the whole log: those before the surveyed segments, and then the survey's.
func (t *termFinder) find() error {
	surveyed := t.verdict.Terms
	switch stored := t.derived.terms; {
	case t.lo == 0:
	case stored != nil && t.firsts[t.lo] <= t.newest.Index+1:
		t.found = slices.Clone(stored.through(t.firsts[t.lo] - 1))
	case len(surveyed) == 0:
	case stored != nil:
		after, _ := slices.BinarySearch(t.firsts, t.newest.Index+1)
		i := after - 1 // the segment with the checkpoint's entry
		t.found = slices.Clone(stored.through(t.firsts[i]))
		if err := t.between(i, start{index: t.firsts[i], term: t.found.last()}, t.lo, t.surveyed()); err != nil {
			return err
		}
	default:
		first, err := t.first(0)
		if err != nil {
			return err
		}
		t.add(partitions.TermStart{Index: first.index, Term: first.term})
		if err := t.between(0, first, t.lo, t.surveyed()); err != nil {
			return err
		}
	}
	for _, s := range surveyed {
		t.add(s)
	}
	return nil
}

func (t *termFinder) add(s partitions.TermStart) {
	if n := len(t.found); n == 0 || t.found[n-1].Term != s.Term {
		t.found = append(t.found, s)
	}
}

// between adds the terms that begin after the start of segment i, up to and including the first
// term of segment j.
func (t *termFinder) between(i int, si start, j int, sj start) error {
	switch {
	case si.term == sj.term:
		return nil
	case j == i+1:
		return t.within(i, sj)
	}
	m := (i + j) / 2
	sm, err := t.first(m)
	if err != nil {
		return err
	}
	if err := t.between(i, si, m, sm); err != nil {
		return err
	}
	return t.between(m, sm, j, sj)
}

// surveyed is the start of the segments that were surveyed.
func (t *termFinder) surveyed() start {
	return start{index: t.verdict.Terms[0].Index, term: t.verdict.Terms[0].Term}
}

// first returns the start of a segment.
func (t *termFinder) first(i int) (start, error) {
	if i == t.lo {
		return t.surveyed(), nil
	}
	if s, ok := t.firstEntry(i); ok {
		return s, nil
	}
	s, err := fsys.ReadSegment(t.directory, t.firsts[i])
	if err != nil {
		return start{}, err
	}
	w := format.NewWalker(t.owner, s.Bytes, s.First)
	for {
		st, ok, err := w.Next()
		switch {
		case err != nil:
			return start{}, fmt.Errorf("segment %s: %w", format.SegmentName(s.First), err)
		case !ok:
			t.damaged(i, w, partitions.DamageHole)
			return t.first(i + 1)
		case !st.Bad:
			return start{index: st.Index, term: st.Frame.Entry.Term}, nil
		}
		t.damaged(i, w, partitions.DamageHole)
	}
}

// firstEntry reads only the first entry of a segment, and reports whether it verifies.
func (t *termFinder) firstEntry(i int) (s start, ok bool) {
	b, _ := readStart(device.Unpaced, t.directory, t.firsts[i], binary.MaxVarintLen32, nil) // an error recurs in the full read
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(t.segmentBytes) {
		return start{}, false
	}
	b, _ = readStart(device.Unpaced, t.directory, t.firsts[i], int64(n)+int64(size), nil)
	w := format.NewWalker(t.owner, b, t.firsts[i])
	st, ok, _ := w.Next()
	return start{index: st.Index, term: st.Frame.Entry.Term}, ok && !st.Bad
}

// within adds the terms that begin in segment i, and the first term of the next segment.
func (t *termFinder) within(i int, next start) error {
	s, err := fsys.ReadSegment(t.directory, t.firsts[i])
	if err != nil {
		return err
	}
	w := format.NewWalker(t.owner, s.Bytes, s.First)
	last := t.found.last() // of the entry before
	take := func(index id.Index, term id.Term, gap bool) {
		if gap {
			kind := partitions.DamageHole
			if last != 0 && last != term {
				kind = partitions.DamageAmnesia
			}
			t.damaged(i, w, kind)
		}
		last = term
		t.add(partitions.TermStart{Index: index, Term: term})
	}
	gap := false
	for {
		st, ok, err := w.Next()
		switch {
		case err != nil:
			return fmt.Errorf("segment %s: %w", format.SegmentName(s.First), err)
		case !ok:
			take(next.index, next.term, gap || w.Expect != next.index)
			return nil
		case st.Bad:
			gap = true
		default:
			take(st.Index, st.Frame.Entry.Term, gap)
			gap = false
		}
	}
}

// damaged records damage before w's position in segment i.
func (t *termFinder) damaged(i int, w format.Walker, kind partitions.DamageKind) {
	if t.damage != nil && t.damage.Kind >= kind {
		return
	}
	t.damage = &partitions.Damage{
		Kind: kind, File: format.SegmentName(t.firsts[i]), At: int64(w.At), Index: t.firsts[i],
		Reason: fmt.Sprintf("segment %s has corrupt data before byte %d", format.SegmentName(t.firsts[i]), w.At),
	}
}
