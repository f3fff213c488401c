package actors

import (
	"errors"
	"time"

	"troupe/partitions"
	"troupe/partitions/compaction"
)

// compactionRunner runs the compaction jobs of one life of a partition, step by step on the pool.
//
//	idle ──► waiting for a slot ──► stepping ◄──► pausing
//	 ▲                                  │
//	 └────────── aborting ◄─────────────┤ failed or canceled
//	 └──────────────────────────────────┘ done
//
// Invariants: at most one step of job is on the pool, and the actor does not touch job meanwhile.
// No job starts while the runner is suspended.
type compactionRunner struct {
	slots   *slots // where a slot is held or awaited; nil otherwise
	granted bool

	job    *partitions.CompactionJob
	onPool bool
	began  time.Duration    // when job started
	io     compaction.Stats // of job, as far as it is counted
	floor  int64            // see compactionFloor
	room   int64            // the space above floor when job started

	suspended bool
	waiter    func() // to call when job has ended

	// passRetry and dropRetry hold back that kind of job after a failure.
	passRetry, dropRetry compactionRetry
	status               partitions.CompactionStatus // only the fields that describe passes
	planErrors           planErrors
}

// compactionRetry is the back-off after failed jobs.
type compactionRetry struct {
	failures int
	blocked  bool
	// room is the space that was not enough for the last pass, and giveUp the time until which no
	// pass starts with less than twice that. Both are 0 if it failed for another reason.
	room   int64
	giveUp time.Duration
}

// resume continues something in a partition's actor after a wait. It is dropped if the life has ended.
type resume struct {
	unlogged
	instance uint64
	do       func()
}

// after calls do in the actor after a delay, if the replica is still running then.
func (p *partition) after(d time.Duration, do func()) {
	if d <= 0 {
		do()
		return
	}
	p.later(d, p.self, resume{instance: p.instance, do: do})
}

// startCompaction starts the job that the replica needs next, if any. It runs after every turn.
func (p *partition) startCompaction() {
	c, replica := &p.compaction, p.life.replica
	p.setCompactionWaiting(p.compactionWaiting())
	if !replica.Compacts() && c.slots == nil || c.job != nil {
		return
	}
	if !p.retains.Load() && replica.Compacts() {
		p.retains.Store(true)
	}
	allowed := !c.suspended && !p.leaving() && p.aside == nil
	if allowed && !c.dropRetry.blocked {
		c.job = replica.StartDrop()
	}
	switch {
	case c.job != nil:
	case !allowed || c.passRetry.blocked || !replica.NeedsPass():
		p.releaseCompactionSlot()
	case replica.Trimming():
		if c.granted { // a request that is still waiting keeps its place
			p.releaseCompactionSlot()
		}
	case c.slots == nil:
		if c.slots = p.compactions.large; p.life.log.Size().Bytes <= smallPartitionBytes {
			c.slots = p.compactions.small
		}
		c.slots.request(p.replica, p.self, urgentNone)
	case c.granted:
		c.job = replica.StartPass()
	}
	if c.job != nil {
		c.began, c.io, c.floor = p.seams.Clock.Now().Elapsed, compaction.Stats{}, p.compactionFloor()
		c.room, _ = p.checkCompactionSpace(c.floor)
		p.stepCompaction()
	}
}

func (p *partition) releaseCompactionSlot() {
	if c := &p.compaction; c.slots != nil {
		c.slots.release(p.replica)
		c.slots, c.granted = nil, false
	}
}

// stepCompaction runs the next step of the job, unless it must be aborted.
func (p *partition) stepCompaction() {
	c, running := &p.compaction, p.compaction.job
	if c.suspended || running.Obsolete() || p.leaving() || p.aside != nil {
		p.abortCompaction(nil)
		return
	}
	if _, err := p.checkCompactionSpace(c.floor); err != nil && running.Pass() {
		p.abortCompaction(err)
		return
	}
	began, done := p.seams.Clock.Now().Elapsed, false
	c.onPool = true
	p.runJob(WorkCompact, "compact", func(job) (err error) {
		done, err = running.Step()
		return err
	}, func(err error) {
		if c.onPool = false; !p.running() {
			p.closeCompaction()
			return
		}
		bytes := p.countCompaction(done && err == nil)
		switch {
		case err != nil:
			p.abortCompaction(err)
		case done:
			p.compactionCompleted()
		default:
			p.after(p.compactionPause(bytes, p.seams.Clock.Now().Elapsed-began), p.stepCompaction)
		}
	})
}

// countCompaction accounts for the last step, and returns its bytes of I/O.
func (p *partition) countCompaction(completed bool) int64 {
	c := &p.compaction
	io, percent := c.job.Progress()
	step := compaction.Stats{Read: io.Read - c.io.Read, Written: io.Written - c.io.Written}
	c.io, c.status.Percent = io, percent
	passes := int64(0)
	if completed && c.job.Pass() {
		passes = 1
	}
	p.life.replica.CountCompaction(step, passes)
	if p.space.spent(step.Written) {
		p.send(p.diskMonitor, crossed{})
	}
	return step.Read + step.Written
}

func (p *partition) compactionCompleted() {
	c, now := &p.compaction, p.seams.Clock.Now()
	if !c.job.Pass() {
		if c.dropRetry = (compactionRetry{}); c.passRetry.failures == 0 {
			c.status.Waiting = ""
		}
		p.endCompaction()
		return
	}
	if c.status.Waiting != "" {
		p.log.Info("compaction resumed", "partition", p.title(p.partition))
	}
	took := now.Elapsed - c.began
	c.passRetry, c.status = compactionRetry{}, partitions.CompactionStatus{LastPass: now.Time, LastMillis: took.Milliseconds()}
	p.log.Debug("compaction pass completed", "partition", p.title(p.partition), "took", took,
		"read_bytes", c.io.Read, "written_bytes", c.io.Written)
	p.endCompaction()
}

// abortCompaction removes the job's output and ends it. cause is nil if the job was canceled.
func (p *partition) abortCompaction(cause error) {
	c, running := &p.compaction, p.compaction.job
	if errors.Is(cause, partitions.ErrPoisoned) || errors.Is(cause, partitions.ErrAbortedFile) || final(cause) {
		p.fail(cause)
		return
	}
	c.onPool = true
	p.runJob(WorkCompact, "abort compaction", func(job) error { return running.Abort() }, func(error) {
		if c.onPool = false; !p.running() {
			p.closeCompaction()
			return
		}
		if cause != nil && !running.Obsolete() {
			p.compactionFailed(cause)
		}
		p.endCompaction()
	})
}

// compactionFailed reports a failure and schedules the next attempt.
func (p *partition) compactionFailed(err error) {
	c, retry := &p.compaction, &p.compaction.dropRetry
	if c.job.Pass() {
		retry = &c.passRetry
	}
	if c.status.Waiting != err.Error() {
		p.log.Warn("compaction failed and will be retried", "partition", p.title(p.partition), "error", err)
	}
	c.status.Waiting = err.Error()
	p.note(err)
	// A pass that has done much I/O waits longer, so that failing attempts do not occupy the disk.
	now := p.seams.Clock.Now().Elapsed
	delay := max(p.limits.delay(retry.failures+1), min(now-c.began, p.limits.CompactionRetry))
	*retry = compactionRetry{failures: retry.failures + 1, blocked: true}
	if errors.Is(err, partitions.ErrDiskFull) && c.job.Pass() && c.io.Read > smallPartitionBytes {
		retry.room, retry.giveUp = c.room, now+p.limits.CompactionRetry
	}
	var again func()
	again = func() {
		room, _ := p.checkCompactionSpace(p.compactionFloor())
		if retry.blocked = room < 2*retry.room && p.seams.Clock.Now().Elapsed < retry.giveUp; retry.blocked {
			p.after(p.limits.SpaceEvery, again)
		}
	}
	p.after(delay, again)
}

func (p *partition) endCompaction() {
	c := &p.compaction
	c.job, c.status.Percent = nil, 0
	p.releaseCompactionSlot()
	p.life.replica.CompactionEnded()
	if waiter := c.waiter; waiter != nil {
		c.waiter = nil
		waiter()
	}
}

// closeCompaction releases the job's files and slot when the life ends. If a step is on the pool, it
// is called again after that step.
func (p *partition) closeCompaction() {
	p.setCompactionWaiting("")
	if c := &p.compaction; !c.onPool {
		if c.job != nil {
			c.job.Close()
		}
		c.job, c.waiter = nil, nil
		p.releaseCompactionSlot()
	}
}

// suspendCompaction cancels the running job and starts no other until resumeCompaction, so that the
// caller can change the store. It calls then once no job is running, unless the life ends first. A
// later call replaces a function that is still waiting.
func (p *partition) suspendCompaction(then func()) {
	c := &p.compaction
	if c.suspended = true; c.job != nil {
		c.waiter = then
		return
	}
	then()
}

// resumeCompaction ends a suspension. The store may have another manifest now.
func (p *partition) resumeCompaction() {
	p.compaction.suspended, p.compaction.waiter = false, nil
	if p.running() {
		p.life.replica.ManifestChanged()
	}
}

// describeCompaction completes the replica's part of the status.
func (p *partition) describeCompaction(s *partitions.CompactionStatus) {
	c := &p.compaction
	s.Running, s.Percent, s.LastPass, s.LastMillis = c.slots != nil, c.status.Percent, c.status.LastPass, c.status.LastMillis
	s.Waiting = p.compactionWaiting()
}

// prepareTrim reads the entries that a trim after a pass drops, so that appends need not wait for that.
func (p *partition) prepareTrim(t *partitions.Trim) {
	began, bytes := p.seams.Clock.Now().Elapsed, int64(0)
	p.runJob(WorkCompact, "prepare trim", func(j job) (err error) {
		bytes, err = t.Prepare(j.log)
		return err
	}, func(err error) {
		switch {
		case !p.running():
		case err == nil && bytes > 0:
			p.after(p.compactionPause(bytes, p.seams.Clock.Now().Elapsed-began), func() {
				p.send(p.storage, trimOrder{instance: p.instance, trim: t})
			})
		case err == nil || p.life.replica.RaftStatus().First != t.Base.Index+1: // or a snapshot replaced the log
			p.life.replica.Trimmed(t.Base)
		default:
			p.trimFailed(t, err)
		}
	})
}

// trimFailed handles an error of Trim.Prepare. The next checkpoint or pass leads to another attempt.
func (p *partition) trimFailed(t *partitions.Trim, err error) {
	if !errors.Is(err, partitions.ErrDamaged) {
		p.fail(err) // the log may be poisoned, and reopening it retries the trim
		return
	}
	p.note(err)
	p.life.replica.Trimmed(t.Base)
}
