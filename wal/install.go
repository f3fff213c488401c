package wal

import (
	"fmt"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A snapshot replaces the whole log. A crash at any step leaves the old log, the new log, or a
// directory from which the next open can finish the installation:
//  1. The snapshot is made durable under its own name, snapshot-<index>. Until step 2 it is a
//     leftover.
//  2. One durable slot write records term and vote, sets the commit and durable indices to the
//     snapshot's, and sets PhaseInstalling. From now on all segments and all other checkpoints are
//     leftovers.
//  3. Those are hidden from readers.
//  4. They are unlinked, the snapshot is renamed to a base, an empty segment is created after it,
//     and the directory is fsynced. A power loss may undo any of these changes, because all of them
//     are then repeated.
//  5. A new hard state file has PhaseBegun in all slots, so that no stale slot can cause step 4 to
//     be applied to later writes.
//
// Step 2 cannot be inferred from a snapshot that is beyond the last entry. A log with a damaged end
// looks the same, and its acknowledged entries would be erased.

// install replaces the log with w's snapshot, including anything staged or written earlier and not
// yet synced.
func (l *Log) install(w *partitions.Write) error {
	c := w.Snapshot
	if c.Index <= l.state.Commit {
		panic(&partitions.InvariantError{
			Invariant: "a snapshot's index must be greater than the commit index", Got: c.Index,
			Want: l.state.Commit + 1})
	}
	if l.tail != nil {
		err := l.tail.Close()
		l.tail = nil
		if err != nil {
			return err
		}
	}
	if l.phase != PhaseEmpty {
		l.eraseJournaled(len(l.segments))
	}
	if err := l.checkpoints.writeFreeing(format.SnapshotName(c.Index), c); err != nil {
		return err
	}
	l.accept(w)
	s := l.slot()
	s.Durable, s.HardState.Commit, s.Phase = c.Index, c.Index, PhaseInstalling
	if err := l.slots.WriteSynced(s); err != nil {
		return err
	}
	old := l.forgetAll(c)
	if err := replaceLog(l.sys, l.directory, l.checkpoints, old, c.Index); err != nil {
		return err
	}
	l.index.shrink()
	l.summaries().sweep()
	s.Phase = PhaseBegun
	return l.slots.Renew(s)
}

// accept applies the hard state of a write. A snapshot's index counts as committed.
func (l *Log) accept(w *partitions.Write) {
	if w.Changed {
		l.state = w.HardState
	}
	if w.Snapshot != nil {
		l.state.Commit = max(l.state.Commit, w.Snapshot.Index)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commit = l.state.Commit
}

// forgetAll resets the in-memory tables to an empty log after snapshot c, once the reads in
// progress have finished. It returns the old segments.
func (l *Log) forgetAll(c *partitions.Checkpoint) (old []id.Index) {
	l.fileLock.Lock()
	defer l.fileLock.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		old = append(old, s.first)
	}
	l.segments = []*segment{{first: c.Index + 1, index: &sparse{}}}
	l.index.times, l.index.unstored = timeTree{}, nil
	l.last, l.front, l.begin = c.Index, c.NextOffset, c.Index+1
	l.requiredEnd = c.RequiredEnd
	l.terms, l.repairing = KnownTerms{Base: c.Term}, nil
	l.durable, l.phase, l.needsDirSync = c.Index, PhaseBegun, false
	return old
}

// replaceLog makes a snapshot the base of an empty log. The snapshot's file and the slot that
// announces it must be durable.
func replaceLog(sys fsys.System, directory string, c *checkpoints, segments []id.Index, index id.Index) error {
	for i := len(segments) - 1; i >= 0; i-- {
		if err := sys.Remove(filepath.Join(directory, format.SegmentName(segments[i]))); err != nil {
			return err
		}
	}
	if err := c.adopt(index); err != nil {
		return err
	}
	if err := fsys.BeginSegment(filepath.Join(directory, format.SegmentName(index+1))); err != nil {
		return err
	}
	return sys.SyncDirectory(directory)
}

// adopt makes the snapshot at index the only checkpoint.
func (c *checkpoints) adopt(index id.Index) error {
	for len(c.indices) > 0 {
		if err := c.remove(format.CheckpointName(c.indices[0])); err != nil {
			return err
		}
		c.indices = c.indices[1:]
	}
	if err := c.sweepAborted(index, nil); err != nil {
		return err
	}
	named := false
	for _, base := range c.bases {
		if base == index { // an installation was interrupted after the rename
			named = true
		} else if err := c.remove(format.BaseName(base)); err != nil {
			return err
		}
	}
	c.bases = []id.Index{index}
	if named {
		return nil
	}
	return c.sys.Rename(filepath.Join(c.directory, format.SnapshotName(index)), filepath.Join(c.directory, format.BaseName(index)))
}

// finishInstall completes an interrupted installation. If the snapshot does not verify, it changes
// nothing and returns an error: the old log was given up, and there is no new one.
func (o *opening) finishInstall() error {
	index := o.slot.Durable
	c := openCheckpoints(o.sys, o.directory, o.owner, o.names)
	name := format.SnapshotName(index)
	if len(c.bases) > 0 && c.bases[len(c.bases)-1] == index {
		name = format.BaseName(index)
	}
	found, err := c.read(name, index)
	if err != nil {
		return err
	}
	if found == nil {
		return fmt.Errorf("cannot finish installing snapshot %s in %s: the snapshot is corrupt: %w",
			name, o.directory, partitions.ErrDamaged)
	}
	if o.durablePlace < 0 || o.hasFailure { // a slot that can be read is not necessarily durable
		if err := o.renewSlots(o.slot); err != nil {
			return err
		}
	}
	o.failure = Failure{} // it concerned only the log that is being replaced
	if err := replaceLog(o.sys, o.directory, c, format.SegmentNames(o.names), index); err != nil {
		return err
	}
	begun := o.slot
	begun.Phase = PhaseBegun
	if err := o.renewSlots(begun); err != nil {
		return err
	}
	o.names, err = fsys.RemoveUnfinished(o.directory)
	return err
}

// dropSnapshots removes the snapshots of installations that never took effect. If a power loss
// brings one back, it is removed again.
func (o *opening) dropSnapshots() error {
	for _, index := range format.IndicesOf(o.names, format.SnapshotPrefix) {
		if err := o.sys.Remove(filepath.Join(o.directory, format.SnapshotName(index))); err != nil {
			return err
		}
	}
	return nil
}
