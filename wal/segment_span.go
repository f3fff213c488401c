package wal

import (
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// Segments are deleted whole, so a record stays on disk as long as the newest one in its segment.
// Write.SegmentMillis bounds that time. Only an append starts a segment, so an idle log has no cost.

// segmentSpan follows the append times of the batches that go into one segment.
type segmentSpan struct {
	first id.Timestamp // 0 while the segment has no batch
}

// admits adds an entry of w, unless that belongs in a new segment. Times can fall after a wrong
// clock was corrected.
func (s *segmentSpan) admits(w *partitions.Write, e *partitions.Entry) bool {
	if e.Type != partitions.EntryBatch {
		return true
	}
	if s.first == 0 {
		s.first = e.AppendTime
	}
	return w.SegmentMillis == 0 || int64(max(e.AppendTime-s.first, s.first-e.AppendTime)) <= w.SegmentMillis
}

// lastSpan returns the span of the last segment of a writable log.
func (l *Log) lastSpan() segmentSpan {
	return segmentSpan{l.segments[len(l.segments)-1].index.firstAppended}
}

// withinSpan reports whether all batches of the writes belong in the last segment.
func (l *Log) withinSpan(writes []partitions.Write) bool {
	s := l.lastSpan()
	for i := range writes {
		for k := range writes[i].Entries {
			if !s.admits(&writes[i], &writes[i].Entries[k]) {
				return false
			}
		}
	}
	return true
}

// limitSpan starts a new segment if e, which is staged next, needs one.
func (l *Log) limitSpan(b *buffers, w *partitions.Write, e *partitions.Entry) error {
	if len(b.places) == 0 {
		b.span = l.lastSpan()
	}
	if b.span.admits(w, e) {
		return nil
	}
	if err := l.flush(b); err != nil {
		return err
	}
	if b.span = l.lastSpan(); b.span.admits(w, e) {
		return nil // the staged entries have filled the segment
	}
	b.span.first = e.AppendTime
	if err := l.rollEarly(); err != nil {
		return l.poisoned("write", err)
	}
	return nil
}

// rollEarly takes the steps that tidwall takes for a full segment: it fsyncs the segment, and then
// creates the next, whose name the next sync makes durable. It must not write the hard state, whose
// commit index may cover entries that are not written yet.
func (l *Log) rollEarly() error {
	if l.tail != nil {
		if err := l.syncTail(); err != nil {
			return err
		}
		err := l.tail.Close()
		l.tail = nil
		if err != nil {
			return err
		}
	}
	err := fsys.BeginSegment(l.path(&segment{first: l.last + 1}))
	if fsys.IsDiskFullWrite(err) {
		return nil // on a full disk, keep the current segment
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.roll()
	return nil
}
