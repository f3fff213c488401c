package wal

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
	logs []*Log // wait for the next tick
	due  []*Log // wait for a job
	jobs int
}

// hasAmpleSpace reports whether logs may defer their appends. On a disk that is nearly full, an
// append that fails must fail its own commit, and not one that was acknowledged.
func (j *journal) hasAmpleSpace() bool { return j.free.Load() >= 8*j.fileBytes }

func (j *journal) maxDeferred() int64 { return min(fsys.MaxDeferredTotal, j.fileBytes) }

// spareBytes returns how much disk space to reserve for deferred frames, in case another program
// fills the disk before they are written.
func (j *journal) spareBytes() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.accepting || !j.hasAmpleSpace() {
		return 0
	}
	return j.maxDeferred()
}

// spaceForReplay is spare.spaceForReplay for the directory's disk.
func (d *Directory) spaceForReplay() (partitions.Space, error) {
	return d.spare.SpaceForReplay(d.measure)
}

// chargeDeferred charges n more bytes for the deferred frames of a log, and reports whether they
// are within the limit. The caller holds l.writing.
func (j *journal) chargeDeferred(l *Log, n int) bool {
	if j.deferredBytes.Add(int64(n)) > j.maxDeferred() {
		j.deferredBytes.Add(-int64(n))
		return false
	}
	if !l.listedBehind {
		l.listedBehind = true
		j.mu.Lock()
		defer j.mu.Unlock()
		j.behind.logs = append(j.behind.logs, l)
	}
	return true
}

// startWriteBehind schedules the write of all deferred frames. mu is held.
func (j *journal) startWriteBehind() {
	b := &j.behind
	b.due = append(b.due, b.logs...)
	clear(b.logs)
	b.logs = b.logs[:0]
	for ; b.jobs < min(len(b.due), behindJobs) && j.run != nil; b.jobs++ {
		j.run(j.writeDue)
	}
}

// writeDue writes the deferred frames of logs until none is due.
func (j *journal) writeDue() {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := &j.behind
	for len(b.due) > 0 {
		l := b.due[0]
		b.due[0], b.due = nil, b.due[1:]
		j.mu.Unlock()
		err := l.writeBehind()
		j.mu.Lock()
		if err != nil {
			j.stats.Errors++
			j.report(err) // the log is poisoned: its records are replayed after it is closed
		}
	}
	b.jobs--
}
