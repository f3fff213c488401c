package disk

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// FrontEnd implements partitions.Log.
func (t *Twin) FrontEnd(start id.Offset, below id.Index) (id.Index, error) {
	if t.closed {
		return 0, partitions.ErrClosed
	}
	var end id.Index
	for i, s := range t.segments[1:] {
		for _, e := range t.entries[t.segments[i].first-t.first : s.first-t.first] {
			if e.lost || (e.batch || e.gap) && e.next > start {
				return end, nil
			}
		}
		if s.first > below+1 {
			break
		}
		end = s.first - 1
	}
	return end, nil
}

// DropFront implements partitions.Log. It first writes the base to its own file, and then removes
// the segments that it covers.
func (t *Twin) DropFront(base *partitions.Checkpoint) error {
	if err := t.writable(); err != nil {
		return err
	}
	if base.Index > t.durable {
		panic(&partitions.InvariantError{Invariant: "a base checkpoint must cover only durable entries", Got: base.Index, Want: t.durable})
	}
	firsts := make([]id.Index, len(t.segments))
	for i, s := range t.segments {
		firsts[i] = s.first
	}
	n := wal.FrontSegments(firsts, base.Index)
	if firsts[n] != base.Index+1 {
		panic(&partitions.InvariantError{Invariant: "a base checkpoint must be taken at a segment boundary",
			Got: base.Index, Want: firsts[n] - 1})
	}
	if err := t.writeCheckpoint(baseFile(base.Index), base); err != nil {
		return err
	}
	t.bases = append(t.bases, base.Index)
	// The dropped entries must be unreadable, even if an unlink fails.
	t.entries = slices.Clone(t.entries[base.Index+1-t.first:])
	t.segments, t.first, t.front = slices.Clone(t.segments[n:]), base.Index+1, base.NextOffset
	t.repairing = nil
	if err := t.unlinkFront(firsts[:n]); err != nil {
		return t.poisoned(err)
	}
	t.disk.checks.count(EventFrontDropped)
	return t.pruneCheckpoints()
}

// Rest implements partitions.Log. If the last segment exceeds 64 KiB, it starts a new one.
func (t *Twin) Rest() error {
	if err := t.writable(); err != nil {
		return err
	}
	if err := t.Sync(); err != nil {
		return err
	}
	if t.resting {
		return nil
	}
	t.resting = true
	last := t.segments[len(t.segments)-1]
	if err := t.device.sync(t.path(last.first)); err != nil {
		return t.poisoned(err)
	}
	t.disk.checks.count(EventRest)
	if last.size <= 64<<10 {
		return nil
	}
	next := &twinSegment{first: t.last() + 1}
	if err := t.device.create(t.path(next.first)); err != nil {
		return t.poisoned(err)
	}
	if err := t.device.syncDirectory(t.directory); err != nil {
		return t.poisoned(err)
	}
	t.segments = append(t.segments, next)
	return nil
}

// unlinkFront removes the segments that a durable base covers.
func (t *Twin) unlinkFront(firsts []id.Index) error {
	for _, first := range firsts {
		if err := t.device.unlink(t.path(first)); err != nil {
			return err
		}
	}
	return t.device.syncDirectory(t.directory)
}

// pruneCheckpoints removes all checkpoints except the base and the newest.
func (t *Twin) pruneCheckpoints() error {
	for len(t.bases) > 1 {
		if err := t.device.unlink(t.file(baseFile(t.bases[0]))); err != nil {
			return t.poisoned(err)
		}
		t.bases = slices.Delete(t.bases, 0, 1)
	}
	at := 1 // the lowest checkpoint is the base
	if len(t.bases) > 0 {
		at = 0
	}
	for len(t.checkpoints) > at+1 {
		if err := t.device.unlink(t.file(checkpointFile(t.checkpoints[at]))); err != nil {
			return t.poisoned(err)
		}
		t.checkpoints = slices.Delete(t.checkpoints, at, at+1)
	}
	return nil
}

// finishDrop removes the segments that an interrupted DropFront left below the base. The directory
// must be synced already.
func (t *Twin) finishDrop(leftovers []id.Index) error {
	if len(leftovers) == 0 {
		return nil
	}
	t.disk.checks.count(EventDropFinished)
	if err := t.unlinkFront(leftovers); err != nil {
		return err
	}
	return t.pruneCheckpoints()
}

// trimmed returns the error for an offset below the start of the log.
func (t *Twin) trimmed(offset id.Offset) error {
	return fmt.Errorf("offset %d was deleted, the log starts at %d: %w", offset, t.front, partitions.ErrOffsetOutOfRange)
}
