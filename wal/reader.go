package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// Cold reads use pread on the segment files, from any number of goroutines, while the writer
// appends. A read sees the entries that a segment had when the read reached it. tidwall's Read is
// never used, because concurrent calls race.

// view is a reader's snapshot of one segment.
type view struct {
	pos   int // in Log.segments
	first id.Index
	size  int64
	index *sparse // complete up to size; nil if it is not in memory
	// bounds are valid if known is set. They may be intact although index has found damage since.
	bounds bounds
	known  bool
	// want is the index that must follow the segment's last entry.
	want id.Index
}

// beginRead starts a read. If it succeeds, the caller ends the read with l.fileLock.RUnlock.
func (l *Log) beginRead() error {
	l.fileLock.RLock()
	if l.closed {
		l.fileLock.RUnlock()
		return partitions.ErrClosed
	}
	return nil
}

// viewLocked returns a view of segment i. The index of the active segment is copied shallowly.
// Sharing its points is safe: only the last point's newest ever changes, and atTime, which reads
// it, is called under mu.
func (l *Log) viewLocked(i int) view {
	s := l.segments[i]
	v := view{pos: i, first: s.first, size: s.size, want: l.last + 1}
	if i+1 < len(l.segments) {
		v.want, v.index, v.bounds, v.known = l.segments[i+1].first, s.cached.Load(), s.bounds, s.known
	} else if s.index != nil {
		x := *s.index
		v.index, v.bounds, v.known = &x, x.bounds, true
	}
	return v
}

// viewAt describes segment i. ok is false after the last segment.
func (l *Log) viewAt(i int) (v view, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i >= len(l.segments) {
		return view{}, false
	}
	return l.viewLocked(i), true
}

// indexed returns segment i with its sparse index, which it builds if necessary. ok is false after the last segment.
func (l *Log) indexed(i int) (v view, ok bool, err error) {
	if v, ok = l.viewAt(i); !ok || v.index != nil {
		return v, ok, nil
	}
	v, err = l.scanSegment(v, true)
	return v, err == nil, err
}

// scanBudget limits how much a caller scans to find the bounds of segments.
type scanBudget struct {
	bytes    int64
	uncached bool // the sparse indexes are not kept
}

func unlimited() *scanBudget { return &scanBudget{bytes: math.MaxInt64} }

// bounded returns segment i with its bounds. ok is false after the last segment. It returns
// partitions.ErrIndexing if that takes a scan and the budget is used up.
func (l *Log) bounded(i int, budget *scanBudget) (v view, ok bool, err error) {
	if v, ok = l.viewAt(i); !ok || v.known {
		return v, ok, nil
	}
	if budget.bytes <= 0 {
		return view{}, false, partitions.ErrIndexing
	}
	budget.bytes -= max(v.size, minScanCost)
	l.index.scanning.Lock()
	defer l.index.scanning.Unlock()
	v, _ = l.viewAt(i)
	if !v.known {
		v, err = l.scanSegment(v, !budget.uncached)
	}
	return v, err == nil, err
}

// minScanCost is what the scan of a small segment is charged for opening its file, in bytes.
const minScanCost = 32 << 10

// scanSegment reads a whole segment, records its bounds, and returns it with its sparse index.
func (l *Log) scanSegment(v view, cache bool) (_ view, err error) {
	var buffers lease // of the pools for fetches, so that the read of a large batch reuses the memory of its scan
	defer buffers.Release()
	// A read-only log may end in bytes that were not accepted, so read only v.size bytes.
	buffer, err := l.readStart(v, buffers.take(int(v.size)))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return view{}, err
	}
	if v.index, err = scan(l.owner, SegmentBytes{First: v.first, Bytes: buffer}, v.want); err != nil {
		return view{}, fmt.Errorf("segment %s: %w", format.SegmentName(v.first), err)
	}
	v.bounds, v.known = v.index.bounds, true
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segments[v.pos] // positions in the list cannot change during a read
	if v.pos+1 == len(l.segments) {
		s.index = v.index
		return v, nil
	}
	l.setBounds(v.pos, v.bounds)
	if cache {
		l.index.cache.add(s, v.index)
	}
	return v, nil
}

// Entries implements partitions.Log. It returns ErrRange for entries that are not in the log.
func (l *Log) Entries(lo, hi id.Index, maxBytes int) ([]partitions.Entry, error) {
	if err := l.beginRead(); err != nil {
		return nil, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	first, last := l.begin, l.last
	missing := l.segments[0].first
	l.mu.Unlock()
	if lo >= first && lo < missing && lo < hi && hi <= last+1 {
		return nil, l.damaged(view{first: first}, 0, lo)
	}
	if lo < first || hi > last+1 || lo >= hi {
		return nil, fmt.Errorf("cannot read entries %d to %d (exclusive): replica %d has entries %d to %d: %w",
			lo, hi, l.owner, first, last, ErrRange)
	}
	var entries []partitions.Entry
	for left := maxBytes; lo < hi; {
		more, full, err := l.entriesOfSegment(lo, hi, left, len(entries) == 0)
		if err != nil && len(entries)+len(more) == 0 {
			return nil, err
		}
		entries = append(entries, more...)
		if full || err != nil {
			break // return the valid entries; the next call hits the error
		}
		lo += id.Index(len(more))
		for i := range more {
			left -= ReadCost(&more[i])
		}
		if left < 0 {
			break
		}
	}
	return entries, nil
}

// entriesOfSegment reads from lo up to hi or the end of lo's segment. full reports whether it
// stopped at maxBytes. If always is set, the first entry is returned whatever its size.
func (l *Log) entriesOfSegment(lo, hi id.Index, maxBytes int, always bool) (entries []partitions.Entry, full bool, err error) {
	l.mu.Lock()
	i := l.segmentOf(lo)
	v := l.viewLocked(i)
	l.mu.Unlock()
	at, from := int64(0), v.first
	if v.index == nil && lo > v.first {
		if v, _, err = l.indexed(i); err != nil {
			return nil, false, err
		}
	}
	if v.index != nil {
		at, from = v.index.atIndex(v.first, lo)
	}
	c, err := l.open(v, at, from, maxBytes)
	if err != nil {
		return nil, false, err
	}
	defer c.close()
	l.pacer.LimitReadahead(c.file)
	for left := maxBytes; lo < min(hi, v.want); {
		if len(entries) > 0 && c.need()-FrameOverhead-binary.MaxVarintLen32 > left {
			return entries, true, nil // the next entry cannot fit, so it is not read
		}
		st, ok, err := c.next()
		if err != nil {
			return entries, false, err
		}
		if !ok || st.Index > lo {
			return entries, false, l.damaged(v, c.base+int64(st.At), lo)
		}
		if st.Bad || st.Index < lo {
			continue
		}
		left -= ReadCost(&st.Frame.Entry)
		if left < 0 && (len(entries) > 0 || !always) {
			return entries, true, nil
		}
		entries = append(entries, st.Frame.Entry)
		lo++
	}
	return entries, false, nil
}

// damaged returns the error for bytes that do not verify.
func (l *Log) damaged(v view, at int64, index id.Index) error {
	return l.unlessPoisoned(fmt.Errorf("replica %d, segment %s, byte %d, entry %d: %w",
		l.owner, format.SegmentName(v.first), at, index, partitions.ErrDamaged))
}

// unlessPoisoned returns a read's error, but ErrPoisoned instead of damage after a failed fsync or
// writeback. That may have dropped pages that the journal still has. Reopening the log restores them.
func (l *Log) unlessPoisoned(err error) error {
	if errors.Is(err, partitions.ErrDamaged) && (l.isPoisoned.Load() || l.writebacks.wait() != nil) {
		return fmt.Errorf("replica %d: %w: %v", l.owner, partitions.ErrPoisoned, err)
	}
	return err
}

// ReadBatches implements partitions.Log.
func (l *Log) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	return l.readBatches(from, until, maxBytes, nil)
}

// readBatches reads into the buffers of a lease, or into new memory if that is nil.
func (l *Log) readBatches(from, until id.Offset, maxBytes int, buffers *lease) ([][]byte, error) {
	if err := l.beginRead(); err != nil {
		return nil, err
	}
	defer l.fileLock.RUnlock()
	compacted, from, err := l.compacted.readBatches(from, maxBytes)
	if len(compacted) > 0 || err != nil {
		return compacted, err
	}
	l.mu.Lock()
	front := l.front
	l.mu.Unlock()
	if from < front {
		return nil, l.trimmed(from, front)
	}
	v, ok, lost, err := l.find(from)
	q := query{from: from, until: until, left: maxBytes, slack: max(maxBytes, minReadSlack), lost: lost, buffers: buffers}
	for ok && err == nil {
		if err = l.batchesOfSegment(v, &q); err != nil || q.done {
			break
		}
		v, ok, err = l.indexed(l.nextWithOffsets(v.pos + 1))
	}
	if len(q.batches) > 0 {
		return q.batches, nil // return the valid batches; the next call hits the error
	}
	if err == nil && q.lost != nil {
		err = q.lost
	}
	return nil, l.unlessPoisoned(err)
}

// minReadSlack is how many bytes of queue entries a ReadBatches may read whatever its maxBytes.
const minReadSlack = 1 << 20

// query is the state of a ReadBatches call.
type query struct {
	from, until id.Offset
	left        int // bytes
	// slack is how many more bytes of queue entries may be read once there is a batch. The batches keep
	// them in memory.
	slack   int
	batches [][]byte
	buffers *lease // may be nil
	// lost is set while bytes that do not verify may have held the next batch.
	lost error
	done bool
}

// find returns the first segment with a batch that ends after offset from. ok is false if there is
// none. lost reports damage before that segment that may have held the offset.
func (l *Log) find(from id.Offset) (v view, ok bool, lost, err error) {
	l.mu.Lock()
	n := len(l.segments)
	l.mu.Unlock()
	i := sort.Search(n, func(i int) bool {
		next, _, e := l.nextOffset(i, unlimited())
		if e != nil && err == nil {
			err = e
		}
		return next > from
	})
	if err != nil {
		return view{}, false, nil, err
	}
	found := false // a batch
	for before := l.previousWithOffsets(i - 1); before >= 0; before = l.previousWithOffsets(before - 1) {
		p, _, err := l.bounded(before, unlimited())
		if err != nil {
			return view{}, false, nil, err
		}
		if p.bounds.damagedEnd {
			lost = l.damaged(p, p.size, p.want)
		}
		found = p.bounds.hasOffsets
		if found {
			break
		}
	}
	if !found && lost == nil {
		lost = l.lostFront()
	}
	v, ok, err = l.indexed(i)
	return v, ok, lost, err
}

// lostFront returns an error if entries are missing before the first segment.
func (l *Log) lostFront() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.begin == l.segments[0].first {
		return nil
	}
	return l.damaged(view{first: l.begin}, 0, l.begin)
}

// nextOffset returns the offset after the last batch in the segments up to position i, and the position of
// the segment with that batch. Both are -1 if there is none.
func (l *Log) nextOffset(i int, budget *scanBudget) (next id.Offset, place int, err error) {
	for ; i >= 0; i = l.previousWithOffsets(i - 1) {
		v, _, err := l.bounded(i, budget)
		if err != nil {
			return 0, 0, err
		}
		if v.bounds.hasOffsets {
			return v.bounds.next, i, nil
		}
	}
	return -1, -1, nil
}

// batchesOfSegment continues a query in one segment.
func (l *Log) batchesOfSegment(v view, q *query) error {
	at, from := int64(0), v.first
	if len(q.batches) == 0 {
		at, from = v.index.atOffset(v.first, q.from)
	}
	c, err := l.open(v, at, from, q.left)
	if err != nil {
		return err
	}
	defer c.close()
	if len(q.batches) > 0 {
		l.pacer.LimitReadahead(c.file) // the rest of even a large fetch may be a small read
	}
	c.lease = q.buffers
	for !q.done {
		if len(v.index.marks) > 0 {
			q.slack -= c.skipRun(&v)
		}
		if err := q.readAhead(c, v.index); err != nil || q.done {
			return err
		}
		st, ok, err := c.next()
		if err != nil {
			return err
		}
		if st.Bad || !ok && v.index.damagedEnd {
			q.lost = l.damaged(v, c.base+int64(st.At), c.Expect)
			q.done = len(q.batches) > 0
		}
		if !ok {
			return nil
		}
		if s, ok := format.BatchSpan(&st.Frame.Entry); ok && !st.Bad {
			q.take(s, st.Frame.Entry.Payload)
		} else if st.Frame.Entry.Type == partitions.EntryQueue {
			q.slack -= st.End - st.At
		}
		q.takeRun(c)
	}
	return nil
}

// readAhead buffers the cursor's next entry, and what else may fit. It ends the query if the entry's
// length shows that it does not fit: such an entry is neither read nor verified.
func (q *query) readAhead(c *cursor, index *sparse) error {
	for {
		need := c.need()
		q.done = len(q.batches) > 0 && (need-FrameOverhead-binary.MaxVarintLen32 > q.left || q.slack < 0)
		if q.done || need <= len(c.Bytes)-c.At || c.base+int64(len(c.Bytes)) >= c.size {
			return nil
		}
		if err := c.fill(max(need, index.readSize(c.base+int64(c.At), c.size, q.left))); err != nil {
			return err
		}
	}
}

// take adds the log's next batch to the result, skips it, or ends the query.
func (q *query) take(s format.Span, payload []byte) {
	switch {
	case s.Next <= q.from:
		q.lost = nil // the damage was before the requested offset
	case s.Next > q.until:
		q.done = true
	case q.lost != nil && s.Base > q.from:
		q.done = true
	case len(q.batches) > 0 && len(payload) > q.left:
		q.done = true
	default:
		q.batches, q.left, q.lost = append(q.batches, payload), q.left-len(payload), nil
		q.done = s.Next == q.until
	}
}
