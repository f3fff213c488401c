package wal

import (
	"fmt"

	"troupe/partitions/id"
	"troupe/wal/internal/fsys"
)

// restBytes is the size from which a resting log begins a new segment: tidwall reads the whole last one whenever
// the log is opened for appending, and an election opens all of them.
const restBytes = 64 << 10

// Rest implements partitions.Log.
func (l *Log) Rest() error {
	l.writing.Lock()
	defer l.unlock()
	l.caughtUp = false
	// Leaving the journal now, and not in its background flush, lets the caller see a failure.
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.fenceJournal(); err != nil {
		return err
	}
	defer l.storeTerms(l.checkpointed) // the log may get its second segment
	return l.rest()
}

// prepareStart leaves little to read for the next opening of a log that is synced and about to close.
func (l *Log) prepareStart() error {
	defer l.storeTerms(l.checkpointed)
	last := l.segments[len(l.segments)-1]
	if last.size <= restBytes || !l.level.reached(SteadyStateLevel) {
		return nil
	}
	if l.checkpoints.spare.IsScarce() {
		return nil // the next election's entry may still fit into the segment's last block
	}
	if l.tail == nil {
		return l.beginEmptySegment()
	}
	return l.rest()
}

// rest makes everything durable and closes all files. tidwall has no call to roll a segment, so
// rest creates an empty file named for the next index, which tidwall continues in when it is
// reopened.
func (l *Log) rest() error {
	if err := l.writable(); err != nil {
		return err
	}
	if err := l.sync(); err != nil {
		return err
	}
	defer l.awake.leave(l)
	defer l.index.flush()
	if err := l.slots.Close(); err != nil {
		return l.poisoned("idle close", err)
	}
	if l.tail == nil {
		return nil
	}
	err := l.tail.Close()
	l.tail = nil
	if err != nil {
		return l.poisoned("idle close", err)
	}
	if l.segments[len(l.segments)-1].size <= restBytes {
		return nil
	}
	return l.beginEmptySegment()
}

// beginEmptySegment starts a new last segment in a log that rests.
func (l *Log) beginEmptySegment() error {
	next := &segment{first: l.last + 1, index: &sparse{}}
	err := fsys.BeginSegment(l.path(next))
	if fsys.IsDiskFullWrite(err) {
		return nil // on a full disk, keep the current segment
	}
	if err != nil {
		return l.poisoned("idle close", err)
	}
	if err := l.sys.SyncDirectory(l.directory); err != nil {
		return l.poisoned("idle close", err)
	}
	l.mu.Lock()
	l.addSegment(next)
	l.mu.Unlock()
	return nil
}

// resting reports whether the log has no open file.
func (l *Log) resting() bool { return l.tail == nil && !l.slots.IsOpen() }

// wake opens the log for appending, unless it is already open.
func (l *Log) wake() error {
	if l.tail != nil {
		return nil
	}
	if err := l.openTail(); err != nil {
		return fmt.Errorf("open for appending: %w", err)
	}
	return nil
}

// maxListedSegments is the number of segments up to which listing the directory is cheaper than avoiding that.
// After a start, the listing would read every inode from the device.
const maxListedSegments = 16

// openTail opens the log for appending.
func (l *Log) openTail() error {
	l.checkpoints.spare.Extend(l.path(l.segments[len(l.segments)-1]), l.segmentBytes)
	var last id.Index
	if len(l.segments) > maxListedSegments {
		last = l.segments[len(l.segments)-1].first
	}
	t, err := l.sys.OpenTail(l.directory, l.segmentBytes, last)
	if err != nil {
		return err
	}
	l.tail = t
	return l.checkTail()
}
