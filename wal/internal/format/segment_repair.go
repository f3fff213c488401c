package format

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// SegmentRepair fills the holes of one segment. It makes all decisions about which entry may go
// where, so logs that do not keep their segments in files use it too.
//
//	first                                       first+len(frames)          want
//	|  verifies  |  missing  |  verifies  |junk?|  missing                 |  the next segment
//	|<---------- body, rewritten whole -------->|<- tail, a file of its own ->|
//
// The body extends to the last frame that verifies. Once it is complete, it is rewritten under the
// segment's name. Entries missing after it, as when a whole file was lost, become one or more new
// segments.
//
// If junk follows a complete segment, there would be nothing to fetch, and the damage would never
// be repaired. The last entry then counts as missing.
type SegmentRepair struct {
	owner       id.Replica
	first, want id.Index
	frames      [][]byte // with their lengths; nil where missing
	entries     []partitions.Entry
	body        int  // how many belong to the body
	holed       bool // the body had holes
	junk        bool // bytes that do not verify follow the body
	tailBytes   int
	next        int // the first position without a frame
	known       int // the first position after next that has a frame; at least len(frames) if none
}

// NewSegmentRepair finds the holes in a segment. want is the first index of the next segment. The
// only error is partitions.ErrNewer.
func NewSegmentRepair(owner id.Replica, s SegmentBytes, want id.Index) (*SegmentRepair, error) {
	m := &SegmentRepair{owner: owner, first: s.First, want: want}
	w := NewWalker(owner, s.Bytes, s.First)
	for {
		st, ok, err := w.Next()
		if err != nil {
			return nil, fmt.Errorf("segment %s at byte %d: %w", SegmentName(s.First), w.At, err)
		}
		if !ok {
			break
		}
		m.junk = st.Bad || st.Index >= want
		if m.junk {
			continue
		}
		missing := int(st.Index-s.First) - len(m.frames)
		m.holed = m.holed || missing > 0
		m.frames = append(append(m.frames, make([][]byte, missing)...), s.Bytes[st.At:st.End:st.End])
		m.entries = append(append(m.entries, make([]partitions.Entry, missing)...), st.Frame.Entry)
	}
	m.body = len(m.frames)
	if m.junk && m.body > 0 && m.end() == want {
		m.frames[m.body-1], m.holed = nil, true
	}
	m.advance()
	return m, nil
}

// RepairedSegment returns the first index of the segment that m repairs.
func RepairedSegment(m *SegmentRepair) id.Index { return m.first }

// advance moves to the next missing entry.
func (m *SegmentRepair) advance() {
	for m.next < len(m.frames) && m.frames[m.next] != nil {
		m.next++
	}
	for m.known = max(m.known, m.next+1); m.known < len(m.frames) && m.frames[m.known] == nil; {
		m.known++
	}
}

// Covers reports whether an entry belongs to the segment.
func (m *SegmentRepair) Covers(index id.Index) bool { return m.first <= index && index < m.want }

// End returns the first index of the next segment.
func (m *SegmentRepair) End() id.Index { return m.want }

func (m *SegmentRepair) end() id.Index { return m.first + id.Index(len(m.frames)) }

// Holes lists the missing entries, in order.
func (m *SegmentRepair) Holes() []partitions.Hole {
	var holes []partitions.Hole
	for i, f := range m.frames {
		if f == nil {
			holes = AppendHole(holes, partitions.Hole{First: m.first + id.Index(i), Last: m.first + id.Index(i)})
		}
	}
	if m.end() < m.want {
		holes = AppendHole(holes, partitions.Hole{First: m.end(), Last: m.want - 1})
	}
	return holes
}

// AppendHole appends next to holes, merging it with the last one if they are adjacent.
func AppendHole(holes []partitions.Hole, next partitions.Hole) []partitions.Hole {
	if n := len(holes); n > 0 && holes[n-1].Last+1 == next.First {
		holes[n-1].Last = next.Last
		return holes
	}
	return append(holes, next)
}

// Put adds the next missing entry. It returns ErrRange for any other index, and ErrContradiction if
// the entry cannot be the one that was lost.
func (m *SegmentRepair) Put(e partitions.Entry, terms KnownTerms) error {
	if at := m.first + id.Index(m.next); at >= m.want || e.Index != at {
		return fmt.Errorf("received entry %d instead of entry %d while repairing entries %d to %d (exclusive): %w",
			e.Index, at, m.first, m.want, ErrRange)
	}
	if err := m.check(e, terms); err != nil {
		return fmt.Errorf("entry %d of term %d: %w: %w", e.Index, e.Term, err, ErrContradiction)
	}
	// All earlier entries were once durable, or this would not be a hole.
	frame := AppendEntry(nil, m.owner, e, e.Index-1)
	e.Payload = frame[len(frame)-len(e.Payload):]
	if m.next < m.body {
		m.frames[m.next], m.entries[m.next] = frame, e
	} else {
		m.frames, m.entries, m.tailBytes = append(m.frames, frame), append(m.entries, e), m.tailBytes+len(frame)
	}
	m.advance()
	return nil
}

// check compares an entry with those around it.
func (m *SegmentRepair) check(e partitions.Entry, terms KnownTerms) error {
	if !knownType(e.Type) {
		return fmt.Errorf("unknown entry type %d", e.Type)
	}
	low, high := terms.at(e.Index)
	if m.next > 0 {
		low = max(low, m.entries[m.next-1].Term)
	}
	if m.known < len(m.frames) {
		high = min(high, m.entries[m.known].Term)
	}
	if e.Term < low || e.Term > high {
		return fmt.Errorf("its term must be between %d and %d", low, high)
	}
	sp, ok := SpanOf(&e)
	if !ok && e.Type == partitions.EntryBatch {
		return fmt.Errorf("it is not a record batch")
	}
	for j := m.next - 1; j >= 0 && ok; j-- { // all earlier entries are present
		if before, holds := SpanOf(&m.entries[j]); holds {
			if before.Next != sp.Base {
				return fmt.Errorf("the entry starts at offset %d, but the previous entry ends at %d", sp.Base,
					before.Next)
			}
			break
		}
	}
	for j := m.next + 1; j < len(m.frames) && m.frames[j] != nil && ok; j++ {
		if after, holds := SpanOf(&m.entries[j]); holds {
			if after.Base != sp.Next {
				return fmt.Errorf("the entry ends at offset %d, but the next entry starts at %d", sp.Next, after.Base)
			}
			break
		}
	}
	return nil
}

// Due returns the files that are ready. The caller writes each atomically, in order, and then
// examines the segment again. The tail is ready when it is complete or has limit bytes.
func (m *SegmentRepair) Due(limit int) []SegmentBytes {
	if m.next < m.body {
		return nil
	}
	tail := m.tailBytes > 0 && (m.end() == m.want || m.tailBytes >= limit)
	var files []SegmentBytes
	if m.body > 0 && (m.holed || tail && m.junk) {
		files = append(files, SegmentBytes{First: m.first, Bytes: slices.Concat(m.frames[:m.body]...)})
	}
	if tail {
		files = append(files, SegmentBytes{First: m.first + id.Index(m.body), Bytes: slices.Concat(m.frames[m.body:]...)})
	}
	return files
}

// KnownTerms is what is known about a log's terms from the entries outside its holes.
type KnownTerms struct {
	// Base is the term that the log continues from; 0 where that is not known.
	Base id.Term
	// Found lists the terms through entry Last, as found when the log was opened. No term begins in
	// a hole of such a log.
	Found []partitions.TermStart
	Last  id.Index
	// Highest is the newest term known.
	Highest id.Term
}

// at returns the bounds on an entry's term.
func (k KnownTerms) at(index id.Index) (low, high id.Term) {
	low, high = k.Base, k.Highest
	for i, s := range k.Found {
		if s.Index > index && i == 0 {
			return low, s.Term // before the first entry that was found
		}
		if s.Index > index {
			break
		}
		low = s.Term
	}
	if len(k.Found) > 0 && index <= k.Last {
		high = low
	}
	return low, high
}

// Through returns k without the terms found after index.
func (k KnownTerms) Through(index id.Index) KnownTerms {
	k.Last = min(k.Last, index)
	k.Found = slices.DeleteFunc(slices.Clone(k.Found), func(s partitions.TermStart) bool { return s.Index > index })
	return k
}

// ErrRange means that the log does not hold the requested entries, or entries passed to Fill are not in a
// hole.
var ErrRange = errors.New("wal: entries out of range")

// ErrContradiction means that an entry passed to Fill is inconsistent with the entries around the hole.
var ErrContradiction = errors.New("wal: entry is inconsistent with the log")
