package wal

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// cut removes the entries from index on, which a new leader is replacing. tidwall's truncation is
// never called, because it unlinks before it renames and does not fsync the directory. With this
// order, a crash at any step leaves either the old end or the new one:
//  1. The durable index is lowered durably. From now on, a missing end is not damage.
//  2. Later segments are unlinked, newest first, each durably before the next.
//  3. The segment that holds index is truncated and fsynced.
//
// Readers are blocked meanwhile, so that no file shrinks during a read.
func (l *Log) cut(index id.Index) error {
	if index <= l.state.Commit || index < l.recovered.First {
		panic(&partitions.InvariantError{
			Invariant: "committed entries must not be replaced", Got: index, Want: l.state.Commit + 1})
	}
	if err := l.fenceJournal(); err != nil {
		return err
	}
	if l.durable >= index {
		l.durable = index - 1
		s := l.slots.Latest()
		s.Durable = l.durable
		if err := l.slots.WriteSynced(s); err != nil {
			return err
		}
	}
	if l.tail != nil {
		if err := l.tail.Close(); err != nil {
			return err
		}
		l.tail = nil
	}
	if err := l.cutFiles(index); err != nil {
		return err
	}
	return l.wake()
}

// cutFiles removes the entries from index on from the files and the in-memory tables.
func (l *Log) cutFiles(index id.Index) error {
	l.fileLock.Lock()
	defer l.fileLock.Unlock()
	keep := len(l.segments) - 1
	for l.segments[keep].first > index {
		keep--
	}
	var later []id.Index
	for _, s := range l.segments[keep+1:] {
		later = append(later, s.first)
		l.journal.Erase(s.generation.Load())
	}
	if err := fsys.RemoveSegments(l.sys, l.directory, later); err != nil {
		return err
	}
	s, err := fsys.ReadSegment(l.directory, l.segments[keep].first)
	if err != nil {
		return err
	}
	s.Bytes, err = bytesBeforeEntry(l.owner, s, index)
	if err != nil {
		return err
	}
	if err := fsys.TruncateFile(l.sys, l.path(l.segments[keep]), int64(len(s.Bytes))); err != nil {
		return err
	}
	x, err := scan(l.owner, s, index)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = l.segments[:keep+1]
	l.resetBounds(keep)
	l.segments[keep].size, l.segments[keep].index = int64(len(s.Bytes)), x
	l.terms, l.repairing = l.terms.Through(index-1), nil
	l.last, l.needsDirSync = index-1, l.needsDirSync && len(later) == 0
	return nil
}

// bytesBeforeEntry returns the part of a segment that precedes an entry. All of it must verify.
func bytesBeforeEntry(owner id.Replica, s SegmentBytes, index id.Index) ([]byte, error) {
	w := format.NewWalker(owner, s.Bytes, s.First)
	for w.Expect < index {
		st, ok, err := w.Next()
		if err != nil {
			return nil, err
		}
		if !ok || st.Bad {
			return nil, fmt.Errorf("segment %s at byte %d, entry %d: %w", format.SegmentName(s.First), st.At, w.Expect, partitions.ErrDamaged)
		}
	}
	return s.Bytes[:w.At], nil
}

// checkTail panics if tidwall and this log disagree about the last entry: a later write would be numbered wrongly.
func (l *Log) checkTail() error {
	last, err := l.tail.LastIndex()
	if err != nil {
		return err
	}
	if id.Index(last) != l.last {
		panic(&partitions.InvariantError{Invariant: "the last segment file must end with the log's last entry",
			Got: id.Index(last), Want: l.last})
	}
	return nil
}
