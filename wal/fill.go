package wal

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A hole is filled by writing a whole file under a temporary name, fsyncing it, renaming it, and
// fsyncing the directory. A crash leaves either the hole or its replacement. Frames that verify are
// never changed: they are copied byte for byte into the new file. If a segment is rewritten and
// another is added after it, the rewrite comes first, so that no two segments ever hold the same
// entry.
//
// The hard state is not touched. It says only that the entries were durable and committed, which is
// still true. The active segment is not touched either: a log with a hole there must first be
// reopened, which makes it read-only.

// Holes implements partitions.Log. It holds its locks for one segment at a time, so readers and the
// writer can proceed.
func (l *Log) Holes() ([]partitions.Hole, error) {
	if err := l.checkFillable(); err != nil {
		return nil, err
	}
	l.mu.Lock()
	from, commit := l.begin, l.commit
	l.mu.Unlock()
	var holes []partitions.Hole
	for {
		m, err := l.examine(from)
		if err != nil {
			return nil, err
		}
		for _, h := range m.Holes() {
			holes = format.AppendHole(holes, h)
		}
		if n := len(holes); n > 0 && holes[n-1].Last > commit {
			return nil, fmt.Errorf("replica %d: cannot repair the damaged entries %d to %d, because only entries up "+
				"to %d are known to be committed: %w",
				l.owner, holes[n-1].First, holes[n-1].Last, commit, partitions.ErrDamaged)
		}
		l.mu.Lock()
		end := l.last + 1
		l.mu.Unlock()
		from = m.End()
		if from >= end {
			return holes, nil
		}
	}
}

// checkFillable returns an error if the log has damage that filling holes cannot repair.
func (l *Log) checkFillable() error {
	if d := l.recovered.Damage; d != nil && d.Kind != partitions.DamageHole {
		return fmt.Errorf("replica %d has lost state that cannot be copied from other replicas: %s: %w",
			l.owner, d.Reason, partitions.ErrDamaged)
	}
	return nil
}

// examine finds the holes in the segment that holds index. For an index before the first segment,
// it describes the missing segment.
func (l *Log) examine(index id.Index) (*SegmentRepair, error) {
	if err := l.beginRead(); err != nil {
		return nil, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	i := l.segmentOf(index)
	v := view{first: l.begin, want: l.segments[0].first}
	if i >= 0 {
		v = l.viewLocked(i)
	}
	l.mu.Unlock()
	s := SegmentBytes{First: v.first}
	if v.size > 0 {
		var err error
		if s.Bytes, err = l.readStart(v, nil); err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
	}
	return format.NewSegmentRepair(l.owner, s, v.want)
}

// Fill implements partitions.Log. An error before a file is renamed into place leaves the log
// unchanged and not poisoned. After a later one, it returns ErrPoisoned until the log is reopened.
func (l *Log) Fill(entries []partitions.Entry) error {
	l.writing.Lock()
	defer l.unlock()
	if err := l.checkFillable(); err != nil {
		return err
	}
	switch {
	case l.closed:
		return partitions.ErrClosed
	case l.poison != nil:
		return fmt.Errorf("replica %d: %w: %w", l.owner, partitions.ErrPoisoned, l.poison)
	}
	if err := l.fenceJournal(); err != nil {
		return err
	}
	terms := l.terms
	terms.Highest = l.state.Term
	for _, e := range entries {
		if e.Index > l.state.Commit {
			return fmt.Errorf("entry %d is above the last known committed entry %d: %w",
				e.Index, l.state.Commit, ErrRange)
		}
		if l.repairing == nil || !l.repairing.Covers(e.Index) {
			var err error
			if l.repairing, err = l.examine(e.Index); err != nil {
				return err
			}
			if l.slots != nil && format.RepairedSegment(l.repairing) == l.segments[len(l.segments)-1].first {
				l.repairing = nil
				return fmt.Errorf("entry %d is in the active segment; close and reopen the log: %w", e.Index, ErrRange)
			}
		}
		if err := l.repairing.Put(e, terms); err != nil {
			return fmt.Errorf("replica %d: %w", l.owner, err)
		}
		if files := l.repairing.Due(l.segmentBytes); files != nil {
			l.repairing = nil
			for _, f := range files {
				if err := l.replaceSegment(f); err != nil {
					return l.replaceFailed("segment", err)
				}
			}
		}
	}
	return nil
}

// replaceSegment puts a segment in place of a damaged or missing one.
func (l *Log) replaceSegment(s SegmentBytes) error {
	path := filepath.Join(l.directory, format.SegmentName(s.First))
	end := l.segments[len(l.segments)-1]
	validSize := int64(len(s.Bytes))
	if s.First == end.first { // keep whatever follows the accepted end of the log
		old, err := fsys.ReadSegment(l.directory, s.First)
		if err != nil {
			return err
		}
		s.Bytes = append(s.Bytes, old.Bytes[min(int64(len(old.Bytes)), end.size):]...)
	}
	if err := fsys.WriteNewFile(l.sys, path+fsys.NewSuffix, s.Bytes); err != nil {
		_ = os.Remove(path + fsys.NewSuffix) // the next open removes any leftover
		return fmt.Errorf("%w: %w", fsys.ErrNotReplaced, fsys.MarkDiskFull(err))
	}
	if err := l.swapSegment(s.First, path, validSize); err != nil {
		return err
	}
	return l.sys.SyncDirectory(l.directory)
}

// swapSegment renames a new segment file into place, after the reads in progress have finished.
func (l *Log) swapSegment(first id.Index, path string, size int64) error {
	l.fileLock.Lock()
	defer l.fileLock.Unlock()
	if err := l.sys.Rename(path+fsys.NewSuffix, path); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i, found := slices.BinarySearchFunc(l.segments, first, func(s *segment, first id.Index) int { return cmp.Compare(s.first, first) })
	if !found {
		l.segments = slices.Insert(l.segments, i, &segment{first: first})
	}
	if i > 0 && !found {
		l.resetBounds(i - 1) // it ends earlier than it seemed
	}
	l.resetBounds(i)
	l.segments[i].size = size
	for i = max(i, 1); i < len(l.segments); i++ {
		l.sumBefore(i)
	}
	return nil
}
