package journal

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"troupe/partitions/id"
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// A generation of the journal is released, so that its file can be reused, in three steps:
//
//  1. maintain starts the next generation, unless a full file already has;
//  2. flushNext syncs the files of each member that has records in the generation;
//  3. release replays the records of members whose logs failed, and then durably stores the next
//     generation in the identity file.
//
// Each step is a job. Commits continue meanwhile, except to the log that is being synced.

// A release syncs one log at a time for every logsPerFlushJob that it has to sync, within these bounds. More
// would delay the journal's own fdatasync, which does not matter while the journal is stalled.
const (
	logsPerFlushJob  = 64
	minFlushJobs     = 2
	maxFlushJobs     = 4
	hurriedFlushJobs = 8
	stalledFlushJobs = 32
)

// flusher is the state of the journal's background work. journal.mu guards it.
type flusher struct {
	busy    bool   // from startMaintenance until the last job has ended
	through uint64 // the generation that is being released
	logs    []Log  // that still have to be synced
	jobs    int    // of flushNext
	// now is the time of the last tick. After an error, ticks start nothing before retryAt.
	now, rotatedAt, fullAt, retryAt time.Duration
}

// Tick starts the background work that is due. now is a reading of a monotonic clock.
func (j *Journal) Tick(now time.Duration, load device.Load) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f := &j.flusher
	f.now = now
	j.config.Pacer.Tick(load)
	j.saturation.tick(now, load, j.config.RecordBytes)
	if j.config.Saturated != nil {
		j.saturation.on.Store(j.config.Saturated())
	}
	if !j.mayStall() {
		j.resume()
	}
	j.startWriteBehind()
	j.startErasing()
	if len(j.members) == 0 {
		f.rotatedAt = now
	}
	due := !j.accepting || j.current != j.state.Generation || j.diskIsFull() || now-f.rotatedAt >= j.config.Age ||
		j.eraser.awaitsRelease(j.current, now-j.config.Age)
	if j.state.ID != 0 && due && now >= f.retryAt {
		j.startMaintenance()
	}
}

// diskIsFull reports whether the journal has to give up its space. A replay needs some, too. mu is held.
func (j *Journal) diskIsFull() bool { return j.free.Load() < 4*max(j.config.FileBytes, j.grownTo) }

// mayCreate reports whether a journal that is off may be created. mu is held.
func (j *Journal) mayCreate() bool {
	return j.flusher.now >= j.flusher.retryAt && j.HasAmpleSpace()
}

// failed reports an error, and delays the next attempt. mu is held.
func (j *Journal) failed(err error) {
	j.stats.Errors++
	j.flusher.retryAt = j.flusher.now + j.config.Age
	if j.report != nil {
		j.report(err)
	}
}

// startMaintenance schedules maintain, unless background work is in progress. mu is held.
func (j *Journal) startMaintenance() {
	if !j.flusher.busy && !j.closed && j.run != nil {
		j.flusher.busy = true
		j.run(j.maintain)
	}
}

// maintain creates the journal if it is off, and otherwise starts to release a generation.
func (j *Journal) maintain() {
	j.admin.Lock()
	defer j.admin.Unlock()
	if j.closed {
		return
	}
	if j.state.ID == 0 {
		j.finish(j.create())
		return
	}
	j.writing.Lock() // no group is being written
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	f := &j.flusher
	j.accepting = j.accepting && !j.diskIsFull()
	if j.accepting && j.current == j.state.Generation {
		j.rotate()
	}
	f.through = j.current
	if j.accepting {
		f.through--
	}
	for _, r := range slices.Sorted(maps.Keys(j.members)) {
		if m := j.members[r]; m.log != nil && m.oldest <= f.through {
			f.logs = append(f.logs, m.log)
		}
	}
	j.startFlushJobs()
}

// hurries reports whether a release skips the logs that have synced themselves, and runs more jobs. On a
// device with capacity to spare, a full journal is no loss: commits then share a syncfs, and their larger
// batches raise the throughput of a broker that lacks CPU time by a fifth.
func (j *Journal) hurries() bool { return j.saturation.on.Load() }

// startFlushJobs raises the number of flushNext jobs to what the remaining logs need, and at least to one.
// mu is held.
func (j *Journal) startFlushJobs() {
	f := &j.flusher
	limit := max(len(f.logs)/logsPerFlushJob, minFlushJobs)
	switch {
	case j.stalled.Load():
		limit = stalledFlushJobs
	case j.hurries():
		limit = min(limit, hurriedFlushJobs)
	default:
		limit = min(limit, maxFlushJobs)
	}
	for ; f.jobs < max(min(len(f.logs), limit), 1); f.jobs++ {
		j.run(j.flushNext)
	}
}

// finish ends the background work.
func (j *Journal) finish(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.flusher.busy = false
	j.resume()
	if err != nil {
		j.failed(err)
	} else if j.accepting && j.current != j.state.Generation && j.flusher.through < j.state.Generation {
		j.startMaintenance() // the next generation has filled up meanwhile
	}
}

// create creates the files and names them in the identity file. admin is held.
func (j *Journal) create() error {
	number, err := j.config.NewID()
	if err != nil {
		return err
	}
	state := format.JournalState{ID: number, Generation: 1}
	w, err := createJournal(j.config.Sys, j.config.Path, state.ID, j.config.FileBytes)
	if err != nil {
		return fmt.Errorf("cannot create the commit journal: %w", err)
	}
	err = j.config.Store(state) // after an error the file may have either state, so drain
	j.config.Spare.Measured(j.free.Load(), j.maxDeferred())
	j.writing.Lock()
	defer j.writing.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writer, j.state, j.current, j.accepting, j.full = w, state, state.Generation, err == nil, false
	j.grownTo = 0
	clear(j.eraser.extents[:])
	return err
}

// flushNext syncs one log and schedules itself again. The last job to end releases the generation.
func (j *Journal) flushNext() {
	j.mu.Lock()
	f := &j.flusher
	for len(f.logs) > 0 && !j.holdsBack(f.logs[0].Replica()) {
		f.logs[0], f.logs = nil, f.logs[1:]
	}
	if len(f.logs) == 0 {
		f.jobs--
		last := f.jobs == 0
		j.mu.Unlock()
		if last {
			j.finish(j.release())
		}
		return
	}
	l, through := f.logs[0], f.through
	f.logs[0], f.logs = nil, f.logs[1:]
	j.mu.Unlock()
	err := l.FlushGeneration(through)
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		j.stats.Errors++
		j.report(err) // the log is poisoned: it stays a member until it is closed and replayed
	}
	j.run(j.flushNext)
}

// holdsBack reports whether a log still needs the generation that is being released. mu is held.
func (j *Journal) holdsBack(r id.Replica) bool {
	m := j.members[r]
	return m != nil && m.oldest <= j.flusher.through
}

// Synced records that a log's own files hold all its entries. It still needs its newest record, which has
// its durable index.
func (j *Journal) Synced(r id.Replica) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if m := j.members[r]; m != nil && j.hurries() {
		m.oldest = max(m.oldest, m.newest)
	}
}

// Advance moves a member past a generation if it has a durable record in a later one, and reports
// whether it has. The log's own files must hold all its entries.
func (j *Journal) Advance(r id.Replica, generation uint64) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	m := j.members[r]
	if m == nil || m.newest <= generation {
		return false
	}
	m.oldest = generation + 1
	return true
}

// Leave ends a membership. The replica's records must be obsolete durably.
func (j *Journal) Leave(r id.Replica) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if m := j.members[r]; m != nil && m.log == nil {
		j.flusher.retryAt = 0 // it may have been the obstacle
	}
	delete(j.members, r)
}

// removalWait is how long a release waits for the removal of a discarded log, instead of replaying
// its records. A replay reads the whole journal, and holds up commits meanwhile.
const removalWait = 5 * time.Second

// Abandon records that a log was closed with records that are not obsolete.
func (j *Journal) Abandon(r id.Replica, discarded bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if m := j.members[r]; m != nil {
		m.log = nil
		if discarded {
			m.replayAt = j.flusher.now + removalWait
		}
	}
}

// replayIsDue reports whether a closed log has records, and is not about to be removed.
func (j *Journal) replayIsDue() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, m := range j.members { // any order: one is enough
		if m.log == nil && m.replayAt <= j.flusher.now {
			return true
		}
	}
	return false
}

// release releases the generations up to flusher.through, if no member needs them.
func (j *Journal) release() error {
	j.admin.Lock()
	defer j.admin.Unlock()
	if j.closed {
		return nil
	}
	if j.replayIsDue() {
		if err := errors.Join(slices.Collect(maps.Values(j.replayAbandoned()))...); err != nil {
			return err
		}
	}
	j.mu.Lock()
	through, needed := j.flusher.through, false
	for _, m := range j.members { // any order: one is enough
		needed = needed || m.oldest <= through
	}
	next, drained := format.JournalState{ID: j.state.ID, Generation: through + 1}, through == j.current
	j.mu.Unlock()
	switch {
	case needed: // by a poisoned log that is still open, or a discarded one; the next tick tries again
		return nil
	case drained:
		return j.remove()
	}
	if err := j.config.Store(next); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state, j.full = next, false
	j.stats.Releases++
	return nil
}

// remove turns off a journal that has no members and accepts no commits. admin is held.
func (j *Journal) remove() error {
	if err := j.config.Store(format.JournalState{}); err != nil {
		return err
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	j.closeFiles()
	j.config.Spare.ReleaseExtra()
	damaged := LossMarked(j.config.Path, j.state)
	j.mu.Lock()
	j.state = format.JournalState{}
	j.mu.Unlock()
	return disposeJournal(j.config.Sys, j.config.Path, damaged)
}

func (j *Journal) closeFiles() {
	if j.writer != nil {
		j.writer.close()
		j.writer = nil
	}
}

// RemoveFiles removes files that the identity does not name. A power loss may undo that.
func RemoveFiles(sys fsys.System, data string) error {
	for _, name := range format.JournalNames {
		if !fsys.HasAnyFile(data, name) {
			continue
		}
		if err := sys.Remove(filepath.Join(data, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Close removes the journal after all logs were closed. If that fails, the next opening of the
// directory replays it.
func (j *Journal) Close() {
	j.admin.Lock()
	defer j.admin.Unlock()
	j.writing.Lock()
	j.mu.Lock()
	j.closed, j.accepting = true, false
	j.mu.Unlock()
	j.writing.Unlock()
	if j.state.ID == 0 {
		return
	}
	err := errors.Join(slices.Collect(maps.Values(j.replayAbandoned()))...)
	j.mu.Lock()
	empty := len(j.members) == 0
	j.mu.Unlock()
	if empty {
		err = j.remove()
	}
	j.writing.Lock()
	j.closeFiles()
	j.writing.Unlock()
	j.finish(err)
}
