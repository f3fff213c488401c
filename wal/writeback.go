package wal

import (
	"sync"

	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

const (
	// writebackRecords is how much a log collects before its pages are written back, in records of the
	// largest size. Smaller writes would use up a cloud volume's operations before its bandwidth.
	writebackRecords = 2
)

// writebackResult is the outcome of a log's background writebacks, which run without l.writing.
//
// Invariant: the durable index rises only if wait returns nil after the fsync. A writeback may have
// dropped pages before that fsync, and not have returned yet.
type writebackResult struct {
	mu  sync.Mutex // held during a writeback
	err error      // the first failure
	// closed cancels the queued ranges. Their errors would not reach the Log that has the files next.
	closed bool
}

// run calls write and records its error, unless the log is closed or a writeback has failed.
func (w *writebackResult) run(write func() error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.err != nil {
		return nil
	}
	w.err = write()
	return w.err
}

// wait returns the first failure, once no writeback is in progress.
func (w *writebackResult) wait() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// close is wait, after which no writeback starts.
func (w *writebackResult) close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	return w.err
}

// WriteBack writes a queued range back. It locks the log only to poison it.
func (l member) WriteBack(r device.FileRange) error {
	err := l.writebacks.run(func() error { return device.Unpaced.WriteBack(l.sys.WriteBack, r) })
	if err == nil {
		return nil
	}
	l.writing.Lock()
	defer l.unlock()
	if l.closed || l.poison != nil {
		return nil // closeFiles records the failure
	}
	return l.poisoned("writeback", err)
}

// dirtyBytes estimates how much of the last segment is neither on the device nor queued for writeback.
func (l *Log) dirtyBytes() int64 {
	s := l.segments[len(l.segments)-1]
	return max(s.size-s.clean, 0)
}

// dirtyRange returns where the dirtyBytes are.
func (l *Log) dirtyRange() device.FileRange {
	s := l.segments[len(l.segments)-1]
	return device.FileRange{Path: l.path(s), At: s.clean, N: l.dirtyBytes()}
}

// startWriteback queues the last segment's whole dirty pages, if there are enough. The caller holds
// l.writing, and has written the deferred frames.
func (l *Log) startWriteback() {
	// The second bound applies only to the simulator's small segments.
	enough := int64(max(min(writebackRecords*l.journal.RecordBytes(), l.segmentBytes/8), 1))
	if l.dirtyBytes() < enough {
		return
	}
	r := l.dirtyRange()
	r.N -= (r.At + r.N) % min(format.JournalBlock, enough)
	if l.journal.QueueWriteback(member{l}, r) {
		l.segments[len(l.segments)-1].clean += r.N
	}
}

// syncTail makes the content of the last segment durable: in a round if the device is saturated, or the
// journal stalled.
func (l *Log) syncTail() error {
	if dirty := l.dirtyBytes(); !l.catchingUp {
		l.pacer.BeginSync(dirty)
		defer l.pacer.EndSync(dirty)
		l.pacer.BeginPriority()
		defer l.pacer.EndPriority()
	}
	t, grouped := l.tail.(*fsys.GroupedTail)
	if !grouped || !t.JoinsRounds() || l.journal == nil || !l.journal.Saturated() && !l.journal.IsStalled() {
		return l.tail.Sync()
	}
	if err := device.Unpaced.WriteBack(l.sys.WriteBack, l.dirtyRange()); err != nil {
		return err
	}
	return t.SyncInRound()
}
