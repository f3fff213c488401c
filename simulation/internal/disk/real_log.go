package disk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal"
)

// RealLog wraps a log of the production wal and counts events.
type RealLog struct {
	*wal.Log
	disk      *RealDisk
	partition id.Partition
	replica   id.Replica
	failed    bool
	closed    bool
}

// counted counts an event on success. On failure it records that the log may be poisoned.
func (l *RealLog) counted(e Event, err error) error {
	if err == nil {
		l.disk.checks.count(e)
	}
	return l.noted(err)
}

func (l *RealLog) noted(err error) error {
	l.failed = l.failed || err != nil
	return err
}

// Append implements partitions.Log.
func (l *RealLog) Append(writes []partitions.Write) error {
	return l.appended(writes, l.Log.Append(writes))
}

// appended records the result of an append.
func (l *RealLog) appended(writes []partitions.Write, err error) error {
	if slices.ContainsFunc(writes, func(w partitions.Write) bool { return w.Snapshot != nil }) {
		return l.counted(EventInstalled, err)
	}
	return l.noted(err)
}

// Sync implements partitions.Log.
func (l *RealLog) Sync() error { return l.noted(l.Log.Sync()) }

// SaveCheckpoint implements partitions.Log.
func (l *RealLog) SaveCheckpoint(c *partitions.Checkpoint) error {
	err := l.counted(EventCheckpoint, l.Log.SaveCheckpoint(c))
	l.postponed(err)
	return err
}

// DropFront implements partitions.Log.
func (l *RealLog) DropFront(base *partitions.Checkpoint) error {
	err := l.counted(EventFrontDropped, l.Log.DropFront(base))
	l.postponed(err)
	return err
}

func (l *RealLog) postponed(err error) {
	if errors.Is(err, partitions.ErrDiskFull) {
		l.disk.checks.count(EventCheckpointPostponed)
	}
}

// Rest implements partitions.Log.
func (l *RealLog) Rest() error { return l.counted(EventRest, l.Log.Rest()) }

// Fill implements partitions.Log. If it changed any file, it has filled a hole.
func (l *RealLog) Fill(entries []partitions.Entry) error {
	before := l.disk.device.done
	err := l.Log.Fill(entries)
	if l.disk.device.done > before {
		return l.counted(EventHoleFilled, err)
	}
	return err
}

// Scrub implements partitions.Log.
func (l *RealLog) Scrub(from id.Index) (next id.Index, read int64, err error) {
	next, read, err = l.Log.Scrub(from)
	switch {
	case errors.Is(err, partitions.ErrDamaged):
		l.disk.checks.FalseDamage(l.partition, l.replica, "a scrub", err)
	case err == nil && next > 0:
		l.disk.checks.count(EventScrub)
	}
	return next, read, err
}

// Close implements partitions.Log.
func (l *RealLog) Close() error { return l.ended(l.Log.Close()) }

// Discard implements partitions.Log.
func (l *RealLog) Discard() error { return l.ended(l.Log.Discard()) }

func (l *RealLog) ended(err error) error {
	l.closed = true
	l.noted(err)
	if l.failed {
		l.disk.failed[l.replica] = true
	}
	return err
}

// lacks looks for an acknowledged batch in a replica's durable files. It returns why the batch is
// not there, or "".
func (p *inode) lacks(owner id.Replica, base id.Offset, sent []byte) string {
	why := fmt.Sprintf("replica %d has no batch that starts at that offset", owner)
	names := sortedKeys(p.durable)
	slices.Reverse(names) // the newest segment is the likeliest
	for _, name := range names {
		b := p.durable[name].file.synced
		if strings.HasPrefix(name, "base-") || strings.HasPrefix(name, snapshotPrefix) {
			if c, err := wal.ParseCheckpoint(b, owner); err == nil && base < c.NextOffset {
				return "" // it was durable, and has been deleted since
			}
		}
		if !IsSegment(name) {
			continue
		}
		if found, same := findBatch(b, owner, base, sent); same {
			return ""
		} else if found {
			why = "the disk has different records at that offset"
		}
	}
	return why
}

// findBatch reports whether frames hold a batch at an offset, and whether it has the records that were sent.
func findBatch(frames []byte, owner id.Replica, base id.Offset, sent []byte) (found, same bool) {
	EachFrame(frames, owner, func(_, _ int, f wal.Frame) {
		h, err := batch.ParseHeader(f.Entry.Payload)
		if f.Entry.Type == partitions.EntryBatch && err == nil && h.BaseOffset == base {
			// The last match counts. An earlier one was truncated, and only its bytes remain.
			found, same = true, bytes.Equal(f.Entry.Payload[batch.HeaderSize:], sent[batch.HeaderSize:])
		}
	})
	return found, same
}

// Commit implements actors.CommitLog.
func (l *RealLog) Commit(writes []partitions.Write, done func(error)) {
	l.Log.Commit(writes, func(err error) { done(l.appended(writes, err)) })
}

// TryCommit implements actors.DeferringLog.
func (l *RealLog) TryCommit(writes []partitions.Write, done func(error)) bool {
	return l.Log.TryCommit(writes, func(err error) { done(l.noted(err)) })
}
