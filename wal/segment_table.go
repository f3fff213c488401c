package wal

import (
	"math"
	"sort"

	"troupe/partitions/id"
)

// This file maintains and searches Log.segments. A log of 1 TB has 500,000 segments, so nothing here
// that a request or an append calls visits all of them. The caller holds l.mu.

// addSegment closes the last segment, if there is one, and appends s.
func (l *Log) addSegment(s *segment) {
	l.segments = append(l.segments, s)
	i := len(l.segments) - 1
	if i == 0 {
		return
	}
	l.sumBefore(i)
	if closed := l.segments[i-1]; closed.index != nil {
		l.index.cache.add(closed, closed.index)
		l.setBounds(i-1, closed.index.bounds)
		closed.index = nil
	}
}

// sumBefore computes the running totals of segment i from its predecessor.
func (l *Log) sumBefore(i int) {
	previous, s := l.segments[i-1], l.segments[i]
	s.bytesBefore = previous.bytesBefore + previous.size
	s.batchBytesBefore = previous.batchBytesBefore + l.batchBytes(i-1)
}

// setBounds records the result of a scan of closed segment i. Damage does not replace bounds that were
// taken from intact bytes: they still describe the entries, and let lookups pass over the segment.
func (l *Log) setBounds(i int, b bounds) {
	s := l.segments[i]
	if s.known && (s.bounds == b || b.damaged && !s.bounds.damaged) {
		return
	}
	l.staleTotals = l.staleTotals || s.queueBytes() != b.queueBytes
	s.bounds, s.known, s.stored = b, true, false
	l.index.times.set(i, s.newest())
	if !b.damaged {
		l.index.unstored, l.index.failed = append(l.index.unstored, s), false
	}
}

// resetBounds forgets what is known about the content of segment i, because its file has changed.
func (l *Log) resetBounds(i int) {
	s := l.segments[i]
	s.index, s.known, s.stored = nil, false, false
	s.cached.Store(nil)
	l.index.times.reset()
}

// dropFirst removes the first n segments.
func (l *Log) dropFirst(n int) {
	clear(l.segments[:n])
	l.segments = l.segments[n:]
	l.index.times.dropFirst(n)
	for x := &l.index; len(x.unstored) > 0 && x.unstored[0].first < l.segments[0].first; {
		x.unstored[0], x.unstored = nil, x.unstored[1:]
	}
}

// segmentOf returns the position of the segment that holds an entry, or -1 if the entry precedes the first one.
func (l *Log) segmentOf(index id.Index) int {
	return sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first > index }) - 1
}

// bytesFrom returns the total size of the segments from position i on.
func (l *Log) bytesFrom(i int) int64 {
	last := l.segments[len(l.segments)-1]
	return last.bytesBefore + last.size - l.segments[i].bytesBefore
}

// batchBytesFrom returns the sum of batchBytes over the segments from position i on.
func (l *Log) batchBytesFrom(i int) int64 {
	last := len(l.segments) - 1
	if i > last {
		return 0
	}
	if l.staleTotals {
		for k := 1; k <= last; k++ {
			l.sumBefore(k)
		}
		l.staleTotals = false
	}
	return l.segments[last].batchBytesBefore + l.batchBytes(last) - l.segments[i].batchBytesBefore
}

// nextCandidate returns the position of the first segment from i on that a lookup of time t cannot skip.
// The last segment is never skipped.
func (l *Log) nextCandidate(i int, t id.Timestamp) int {
	if i >= len(l.segments) {
		return i
	}
	return l.times().first(i, t)
}

// times returns the tree of the segments' timestamps, which it builds if necessary.
func (l *Log) times() *timeTree {
	times := &l.index.times
	if len(l.segments) > times.capacity() {
		times.build(len(l.segments), func(i int) id.Timestamp { return l.segments[i].newest() })
	}
	return times
}

// timeTree finds the first of a list of timestamps that is at least a given one, in logarithmic time.
// Timestamps come from producers and are in no order, so it is a binary tree of maxima. It is built by
// the first lookup that needs it, and again when the list has outgrown it.
type timeTree struct {
	// nodes[1] is the root, and the second half are the leaves. Leaves beyond the list are MaxInt64.
	nodes []id.Timestamp
	// dropped is the number of leaves that precede position 0.
	dropped int
}

// capacity returns how many positions the tree has.
func (t *timeTree) capacity() int { return len(t.nodes)/2 - t.dropped }

func (t *timeTree) reset() { *t = timeTree{} }

func (t *timeTree) dropFirst(n int) { t.dropped += n }

// build fills the tree with n timestamps, and leaves room for at least an eighth more.
func (t *timeTree) build(n int, at func(i int) id.Timestamp) {
	leaves := 1
	for leaves < n+n/8 {
		leaves *= 2
	}
	*t = timeTree{nodes: make([]id.Timestamp, 2*leaves)}
	for i := range leaves {
		t.nodes[leaves+i] = math.MaxInt64
		if i < n {
			t.nodes[leaves+i] = at(i)
		}
	}
	for node := leaves - 1; node > 0; node-- {
		t.nodes[node] = max(t.nodes[2*node], t.nodes[2*node+1])
	}
}

// set changes the timestamp at a position. One beyond the capacity is left to the next build.
func (t *timeTree) set(i int, stamp id.Timestamp) {
	if i >= t.capacity() {
		return
	}
	node := len(t.nodes)/2 + t.dropped + i
	t.nodes[node] = stamp
	for node /= 2; node > 0; node /= 2 {
		t.nodes[node] = max(t.nodes[2*node], t.nodes[2*node+1])
	}
}

// first returns the first position from i on whose timestamp is at least stamp. There must be one.
func (t *timeTree) first(i int, stamp id.Timestamp) int {
	leaves := len(t.nodes) / 2
	node := leaves + t.dropped + i
	for t.nodes[node] < stamp { // move to the largest subtree that begins after this one
		for node%2 == 1 {
			node /= 2
		}
		node++
	}
	for node < leaves {
		node *= 2
		if t.nodes[node] < stamp {
			node++
		}
	}
	return node - leaves - t.dropped
}

// last returns the last position up to i whose timestamp is at least stamp, or -1.
func (t *timeTree) last(i int, stamp id.Timestamp) int {
	leaves := len(t.nodes) / 2
	node := leaves + t.dropped + i
	for t.nodes[node] < stamp { // move to the largest subtree that ends before this one
		for node%2 == 0 {
			node /= 2
		}
		node--
		if node == 0 {
			return -1
		}
	}
	for node < leaves {
		node = 2*node + 1
		if t.nodes[node] < stamp {
			node--
		}
	}
	return max(node-leaves-t.dropped, -1)
}
