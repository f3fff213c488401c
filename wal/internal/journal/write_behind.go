package journal

import (
	"troupe/partitions"
	"troupe/wal/internal/fsys"
)

// behindJobs is how many logs write their deferred frames at a time. More than one keeps a log that
// is busy with an fsync from delaying the others.
const behindJobs = 2

// writeBehind is the state of the jobs that write deferred frames. journal.mu guards it.
//
// Invariant: a log with deferred frames is in logs or in due, unless a job is writing them.
type writeBehind struct {
	logs []Log // wait for the next tick
	due  []Log // wait for a job
	jobs int
}

// HasAmpleSpace reports whether logs may defer their appends. On a disk that is nearly full, an
// append that fails must fail its own commit, and not one that was acknowledged.
func (j *Journal) HasAmpleSpace() bool { return j.free.Load() >= 8*j.config.FileBytes }

func (j *Journal) maxDeferred() int64 { return min(fsys.MaxDeferredTotal, j.config.FileBytes) }

// SpareBytes returns how much disk space to reserve for deferred frames, in case another program
// fills the disk before they are written.
func (j *Journal) SpareBytes() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.accepting || !j.HasAmpleSpace() {
		return 0
	}
	return j.maxDeferred()
}

// spaceForReplay measures the disk, with the space that the spare has for a replay.
func (j *Journal) spaceForReplay() (partitions.Space, error) {
	return j.config.Spare.SpaceForReplay(j.config.Measure)
}

// ChargeDeferred charges n more bytes for deferred frames, and reports whether they are within the limit.
func (j *Journal) ChargeDeferred(n int) bool {
	if j.deferredBytes.Add(int64(n)) > j.maxDeferred() {
		j.RefundDeferred(n)
		return false
	}
	return true
}

// RefundDeferred undoes a charge, and returns how many bytes remain charged.
func (j *Journal) RefundDeferred(n int) int64 { return j.deferredBytes.Add(-int64(n)) }

// ListDeferred schedules a call of the log's WriteBehind after the next tick.
func (j *Journal) ListDeferred(l Log) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.behind.logs = append(j.behind.logs, l)
}

// startWriteBehind schedules the write of all deferred frames. mu is held.
func (j *Journal) startWriteBehind() {
	b := &j.behind
	b.due = append(b.due, b.logs...)
	clear(b.logs)
	b.logs = b.logs[:0]
	for ; b.jobs < min(len(b.due), behindJobs) && j.run != nil; b.jobs++ {
		j.run(j.writeDue)
	}
}

// writeDue writes the deferred frames of logs until none is due.
func (j *Journal) writeDue() {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := &j.behind
	for len(b.due) > 0 {
		l := b.due[0]
		b.due[0], b.due = nil, b.due[1:]
		j.mu.Unlock()
		err := l.WriteBehind()
		j.mu.Lock()
		if err != nil {
			j.stats.Errors++
			j.report(err) // the log is poisoned: its records are replayed after it is closed
		}
	}
	b.jobs--
}
