package wal

import (
	"sync"

	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

const (
	// writebackRecords is how much a log collects before its pages are written back, in records of the
	// largest size. Smaller writes would use up a cloud volume's operations before its bandwidth.
	writebackRecords = 2
	// maxWritebacks bounds the queue. What does not fit is left to the log's next fsync.
	maxWritebacks = 1024
)

// writeback is the state of the job that writes the segments of journaled commits to the device as they
// grow. Otherwise the release of a generation would write them all at once, ahead of new commits.
// journal.mu guards it.
type writeback struct {
	queue   []logRange
	running bool // set if the queue is not empty
}

// logRange is a range of one of a log's segments.
type logRange struct {
	log *Log
	device.FileRange
}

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

// writeBack writes a queued range back. It locks the log only to poison it.
func (l *Log) writeBack(r device.FileRange) error {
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
	enough := int64(max(min(writebackRecords*l.journal.recordBytes, l.segmentBytes/8), 1))
	if l.dirtyBytes() < enough {
		return
	}
	r := l.dirtyRange()
	r.N -= (r.At + r.N) % min(format.JournalBlock, enough)
	if l.journal.queueWriteback(logRange{l, r}) {
		l.segments[len(l.segments)-1].clean += r.N
	}
}

// queueWriteback reports whether the queue had space for r.
func (j *journal) queueWriteback(r logRange) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &j.writeback
	if len(w.queue) == maxWritebacks {
		return false
	}
	w.queue = append(w.queue, r)
	if !w.running {
		w.running = true
		j.run(j.writeQueued)
	}
	return true
}

// writeQueued writes back ranges until none is queued. One range at a time is already little,
// and behind the pacer's other work the queue would never drain.
func (j *journal) writeQueued() {
	j.dir.pacer.BeginPriority()
	defer j.dir.pacer.EndPriority()
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &j.writeback
	for len(w.queue) > 0 && !j.closed {
		r := w.queue[0]
		w.queue[0], w.queue = logRange{}, w.queue[1:]
		j.mu.Unlock()
		err := r.log.writeBack(r.FileRange)
		j.dir.pacer.ContinuePriority()
		j.mu.Lock()
		if err != nil {
			j.stats.Errors++
			j.report(err) // the log is poisoned: its records are replayed after it is closed
		}
	}
	*w = writeback{}
}
