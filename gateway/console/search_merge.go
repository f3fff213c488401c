package console

import (
	"context"

	"troupe/partitions/id"
)

// merge orders the matches of a filtered search by timestamp. It always scans the partition that has got
// least far, so it can release a match without reading the others to their ends. Each partition keeps its
// offset order, whatever its timestamps.
type merge struct {
	*search
	lanes []lane // one for each range in left
}

type lane struct {
	found []*row       // matches that were not taken yet
	edge  id.Timestamp // see search.edge; noEdge until a record was read
}

func newMerge(s *search) *merge {
	m := &merge{s, make([]lane, len(s.left))}
	for i := range m.lanes {
		m.lanes[i].edge = noEdge
	}
	return m
}

// scan reads the next window of a range that has no matches waiting.
func (m *merge) scan(ctx context.Context, c *conversation, at, want int) (err error) {
	one := &m.lanes[at]
	one.found, err = m.window(ctx, c, at, max(1, min(want, maxCompared/len(m.lanes))))
	if err == nil && m.edge != noEdge {
		one.edge = m.edge
	}
	return err
}

// take returns up to want matches that nothing unread precedes. next is the range to scan for more. It is -1
// if there are enough, or no more.
func (m *merge) take(want int) (rows []*row, next int) { return m.takeFrom(want, true) }

// takeFound returns up to want of the matches that were found so far.
func (m *merge) takeFound(want int) []*row {
	rows, _ := m.takeFrom(want, false)
	return rows
}

func (m *merge) takeFrom(want int, unread bool) (rows []*row, next int) {
	for len(rows) < want {
		best := m.foremost(unread)
		if best < 0 || len(m.lanes[best].found) == 0 {
			return rows, best
		}
		one := &m.lanes[best]
		rows, one.found = append(rows, one.found[0]), one.found[1:]
	}
	return rows, -1
}

// foremost returns the lane whose next match comes first, or -1. If unread is set, a lane that has offsets left
// counts as if its next record matched.
func (m *merge) foremost(unread bool) int {
	best, bestTime := -1, noEdge
	for at, one := range m.lanes {
		next := one.edge
		switch {
		case len(one.found) > 0:
			next = one.found[0].Time
		case !unread || m.left[at].From >= m.left[at].Until:
			continue
		case next == noEdge:
			return at
		}
		if best < 0 || m.newest && next > bestTime || !m.newest && next < bestTime || next == bestTime && len(one.found) > 0 {
			best, bestTime = at, next
		}
	}
	return best
}

// putBack returns the matches that were not taken to the ranges, for the next page.
func (m *merge) putBack() {
	for at, one := range m.lanes {
		switch {
		case len(one.found) == 0:
		case m.newest:
			m.left[at].Until = one.found[0].Offset + 1
		default:
			m.left[at].From = one.found[0].Offset
		}
	}
}
