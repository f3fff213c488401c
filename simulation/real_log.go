package simulation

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

// realLog wraps a log of the production wal and counts marks.
type realLog struct {
	*wal.Log
	disk      *RealDisk
	partition id.Partition
	replica   id.Replica
	failed    bool
	closed    bool
}

// mark counts a mark on success. On failure it records that the log may be poisoned.
func (l *realLog) mark(mark Mark, err error) error {
	if err == nil {
		l.disk.world.marks.count(mark)
	}
	return l.noted(err)
}

func (l *realLog) noted(err error) error {
	l.failed = l.failed || err != nil
	return err
}

// Append implements partitions.Log.
func (l *realLog) Append(writes []partitions.Write) error {
	return l.appended(writes, l.Log.Append(writes))
}

// appended records the result of an append.
func (l *realLog) appended(writes []partitions.Write, err error) error {
	if slices.ContainsFunc(writes, func(w partitions.Write) bool { return w.Snapshot != nil }) {
		return l.mark(MarkInstalled, err)
	}
	return l.noted(err)
}

// Sync implements partitions.Log.
func (l *realLog) Sync() error { return l.noted(l.Log.Sync()) }

// SaveCheckpoint implements partitions.Log.
func (l *realLog) SaveCheckpoint(c *partitions.Checkpoint) error {
	err := l.mark(MarkCheckpoint, l.Log.SaveCheckpoint(c))
	l.postponed(err)
	return err
}

// DropFront implements partitions.Log.
func (l *realLog) DropFront(base *partitions.Checkpoint) error {
	err := l.mark(MarkFrontDropped, l.Log.DropFront(base))
	l.postponed(err)
	return err
}

func (l *realLog) postponed(err error) {
	if errors.Is(err, partitions.ErrDiskFull) {
		l.disk.world.marks.count(MarkCheckpointPostponed)
	}
}

// Rest implements partitions.Log.
func (l *realLog) Rest() error { return l.mark(MarkRest, l.Log.Rest()) }

// Fill implements partitions.Log. If it changed any file, it has filled a hole.
func (l *realLog) Fill(entries []partitions.Entry) error {
	before := l.disk.device.done
	err := l.Log.Fill(entries)
	if l.disk.device.done > before {
		return l.mark(MarkHoleFilled, err)
	}
	return err
}

// Scrub implements partitions.Log.
func (l *realLog) Scrub(from id.Index) (next id.Index, read int64, err error) {
	next, read, err = l.Log.Scrub(from)
	switch {
	case errors.Is(err, partitions.ErrDamaged):
		l.disk.world.falseDamage(l.partition, l.replica, "a scrub", err)
	case err == nil && next > 0:
		l.disk.world.marks.count(MarkScrub)
	}
	return next, read, err
}

// Close implements partitions.Log.
func (l *realLog) Close() error { return l.ended(l.Log.Close()) }

// Discard implements partitions.Log.
func (l *realLog) Discard() error { return l.ended(l.Log.Discard()) }

func (l *realLog) ended(err error) error {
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
		if !(victim{name: name}).segment() {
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
	eachFrame(frames, owner, func(_, _ int, f wal.Frame) {
		h, err := batch.ParseHeader(f.Entry.Payload)
		if f.Entry.Type == partitions.EntryBatch && err == nil && h.BaseOffset == base {
			// The last match counts. An earlier one was truncated, and only its bytes remain.
			found, same = true, bytes.Equal(f.Entry.Payload[batch.HeaderSize:], sent[batch.HeaderSize:])
		}
	})
	return found, same
}
