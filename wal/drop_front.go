package wal

import (
	"fmt"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A log's prefix is dropped in whole segments. A crash at any step leaves either the old start, or
// the new one with leftovers that the next open removes:
//  1. The new base is made durable under its own name. From now on the segments that it covers are
//     leftovers.
//  2. Those segments are hidden from readers, after the reads in progress have finished.
//  3. They are unlinked, oldest first, and the directory is fsynced. A power loss may undo any of
//     the unlinks: a segment that comes back is a leftover again.
//  4. The old base is removed.
//
// tidwall's TruncateFront is never called: it rewrites a segment, unlinks before it renames, and
// does not fsync the directory. tidwall's handle stays open and still lists the dropped segments.
// That is safe because it uses the list only to read and to truncate, which this package never has
// it do. Appends, rolls, fsyncs and LastIndex use only the last segment, which is never dropped:
// if all its records are deleted, the replica first has it closed (Roll).

// FrontEnd implements partitions.Log. It may read segments whose bounds are unknown.
func (l *Log) FrontEnd(start id.Offset, below id.Index) (id.Index, error) {
	if err := l.beginRead(); err != nil {
		return 0, err
	}
	defer l.fileLock.RUnlock()
	var end id.Index
	for i := 0; ; i++ {
		v, more, err := l.frontView(i, below)
		if err != nil || !more {
			return end, err
		}
		if v.bounds.hasOffsets && v.bounds.next > start {
			return end, nil
		}
		end = v.want - 1
	}
}

// frontView returns segment i with its bounds, provided that it is closed and has no entry after
// below.
func (l *Log) frontView(i int, below id.Index) (v view, ok bool, err error) {
	l.mu.Lock()
	ok = i+1 < len(l.segments) && l.segments[i+1].first <= below+1
	l.mu.Unlock()
	if !ok {
		return view{}, false, nil
	}
	return l.bounded(i, unlimited())
}

// DropFront implements partitions.Log. An error before the base is renamed into place leaves the
// log unchanged and not poisoned.
func (l *Log) DropFront(base *partitions.Checkpoint) error {
	l.writing.Lock()
	defer l.unlock()
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.syncThrough(base.Index); err != nil {
		return err
	}
	if base.Index > l.durable {
		panic(&partitions.InvariantError{Invariant: "a base checkpoint must cover only durable entries", Got: base.Index, Want: l.durable})
	}
	gone := l.obsoleteSegments(base)
	l.eraseJournaled(len(gone)) // first, because the next open finishes a drop that fails
	if err := l.checkpoints.saveBase(base); err != nil {
		return l.replaceFailed("base", err)
	}
	l.forgetFront(len(gone), base)
	if err := dropSegments(l.sys, l.directory, gone); err != nil {
		return l.poisoned("prefix truncation", err)
	}
	if err := l.checkpoints.prune(); err != nil {
		return l.poisoned("prefix truncation", err)
	}
	l.index.shrink()
	l.summaries().sweep()
	return nil
}

// obsoleteSegments lists the segments that base replaces.
func (l *Log) obsoleteSegments(base *partitions.Checkpoint) []id.Index {
	l.mu.Lock()
	defer l.mu.Unlock()
	firsts := make([]id.Index, max(l.segmentOf(base.Index+1), 0)+1)
	for i := range firsts {
		firsts[i] = l.segments[i].first
	}
	n := format.FrontSegments(firsts, base.Index)
	if firsts[n] != base.Index+1 {
		panic(&partitions.InvariantError{Invariant: "a base checkpoint must be taken at a segment boundary",
			Got: base.Index, Want: firsts[n] - 1})
	}
	return firsts[:n]
}

// forgetFront removes the first n segments from the in-memory tables, after the reads in progress
// have finished.
func (l *Log) forgetFront(n int, base *partitions.Checkpoint) {
	l.fileLock.Lock()
	defer l.fileLock.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropFirst(n)
	l.front, l.begin, l.repairing = base.NextOffset, base.Index+1, nil
	l.requiredEnd = base.RequiredEnd
}

// dropSegments removes segments that a durable base has replaced.
func dropSegments(sys fsys.System, directory string, firsts []id.Index) error {
	for _, first := range firsts {
		if err := sys.Remove(filepath.Join(directory, format.SegmentName(first))); err != nil {
			return err
		}
	}
	return sys.SyncDirectory(directory)
}

// trimmed returns the error for an offset before the start of the log.
func (l *Log) trimmed(offset, front id.Offset) error {
	return fmt.Errorf("replica %d: offset %d was deleted; the log starts at %d: %w",
		l.owner, offset, front, partitions.ErrOffsetOutOfRange)
}
