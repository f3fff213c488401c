package journal

import "troupe/wal/internal/device"

// maxWritebacks bounds the queue. What does not fit is left to the log's next fsync.
const maxWritebacks = 1024

// writeback is the state of the job that writes the segments of journaled commits to the device as they
// grow. Otherwise the release of a generation would write them all at once, ahead of new commits.
// journal.mu guards it.
type writeback struct {
	queue   []logRange
	running bool // set if the queue is not empty
}

// logRange is a range of one of a log's segments.
type logRange struct {
	log Log
	device.FileRange
}

// QueueWriteback schedules a call of the log's WriteBack, and reports whether the queue had space.
func (j *Journal) QueueWriteback(l Log, r device.FileRange) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &j.writeback
	if len(w.queue) == maxWritebacks {
		return false
	}
	w.queue = append(w.queue, logRange{l, r})
	if !w.running {
		w.running = true
		j.run(j.writeQueued)
	}
	return true
}

// writeQueued writes back ranges until none is queued. One range at a time is already little,
// and behind the pacer's other work the queue would never drain.
func (j *Journal) writeQueued() {
	j.config.Pacer.BeginPriority()
	defer j.config.Pacer.EndPriority()
	j.mu.Lock()
	defer j.mu.Unlock()
	w := &j.writeback
	for len(w.queue) > 0 && !j.closed {
		r := w.queue[0]
		w.queue[0], w.queue = logRange{}, w.queue[1:]
		j.mu.Unlock()
		err := r.log.WriteBack(r.FileRange)
		j.config.Pacer.ContinuePriority()
		j.mu.Lock()
		if err != nil {
			j.stats.Errors++
			j.report(err) // the log is poisoned: its records are replayed after it is closed
		}
	}
	*w = writeback{}
}
