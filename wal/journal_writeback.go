package wal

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
	queue   []fileRange
	running bool // set if the queue is not empty
}

// dirtyBytes estimates how much of the last segment is neither on the device nor queued for writeback.
func (l *Log) dirtyBytes() int64 {
	s := l.segments[len(l.segments)-1]
	return max(s.size-s.clean, 0)
}

// dirtyRange returns where the dirtyBytes are.
func (l *Log) dirtyRange() fileRange {
	s := l.segments[len(l.segments)-1]
	return fileRange{l.path(s), s.clean, l.dirtyBytes()}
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
	r.n -= (r.at + r.n) % min(journalBlock, enough)
	if l.journal.queueWriteback(r) {
		l.segments[len(l.segments)-1].clean += r.n
	}
}

// queueWriteback reports whether the queue had space for r.
func (j *journal) queueWriteback(r fileRange) bool {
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

// writeQueued writes back ranges until none is queued. It locks no log. One range at a time is already little,
// and behind the pacer's other work the queue would never drain.
func (j *journal) writeQueued() {
	j.dir.pacer.beginPriority()
	defer j.dir.pacer.endPriority()
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &j.writeback
	for len(w.queue) > 0 && !j.closed {
		r := w.queue[0]
		w.queue = w.queue[1:]
		j.mu.Unlock()
		unpaced.writeBack(j.sys, r)
		j.dir.pacer.continuePriority()
		j.mu.Lock()
	}
	*w = writeback{}
}
