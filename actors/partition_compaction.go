package actors

import (
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/replica"
)

// compactionRunner runs the compaction jobs of one instance of a partition, step by step on the pool.
//
//	idle ──► waiting for a slot ──► stepping ◄──► pausing
//	 ▲                                  │
//	 └────────── aborting ◄─────────────┤ failed or canceled
//	 └──────────────────────────────────┘ done
//
// Invariants: at most one step of job is on the pool, and the actor does not touch job meanwhile.
// No job starts while the runner is suspended.
type compactionRunner struct {
	featureBase
	host compactionHost

	slots   *slots.Slots // where a slot is held or awaited; nil otherwise
	granted bool
	counted bool // in compactionLimiter.passes

	job       *replica.CompactionJob
	onPool    bool
	began     time.Duration    // when job started
	io        compaction.Stats // of job, as far as it is counted
	floor     int64            // see compactionFloor
	freeBytes int64            // the space above floor when job started

	suspended bool
	waiter    func() // to call when job has ended

	// passRetry and dropRetry hold back that kind of job after a failure.
	passRetry, dropRetry compactionRetry
	status               partitions.CompactionStatus // only the fields that describe passes
	planErrors           planErrors
}

// compactionHost is what compaction needs from its partition.
type compactionHost interface {
	featureHost
	ref() (self *actor.PID, instance uint64)
	finish(n partitions.Request) request
	leaving() bool
	steppingAside() bool
	topicSettings() *partitions.Settings
	storeTrim(t *replica.Trim)
}

// compactionRetry is the back-off after failed jobs.
type compactionRetry struct {
	failures int
	blocked  bool
	diskFull bool // the last job ran out of space
	// freeBytes is the free space that was too little for the last pass. Until giveUp, a pass
	// starts only with twice that much. Both are 0 if the pass failed for another reason.
	freeBytes int64
	giveUp    time.Duration
}

func (c *compactionRunner) reset() { *c = compactionRunner{featureBase: c.featureBase, host: c.host} }

func (c *compactionRunner) endTurn() (needsTicks bool) {
	c.startJob()
	return false
}

// slotGranted handles the grant of a slot, which may be for a request that was withdrawn.
func (c *compactionRunner) slotGranted(by *slots.Slots) {
	if by == c.slots {
		c.granted = by.Holds(c.replica)
	}
}

// startJob starts the job that the replica needs next, if any. It runs after every turn.
func (c *compactionRunner) startJob() {
	replica := c.host.active().replica
	c.setCompactionWaiting(c.stallReason())
	if !replica.Compaction().Active() && c.slots == nil || c.job != nil {
		return
	}
	if !c.retains.Load() && replica.Compaction().Active() {
		c.retains.Store(true)
	}
	allowed := !c.suspended && !c.host.leaving() && !c.host.steppingAside()
	if allowed && !c.dropRetry.blocked {
		c.job = replica.Compaction().StartDrop()
	}
	switch {
	case c.job != nil:
	case !allowed || c.passRetry.blocked || !replica.Compaction().NeedsPass():
		c.releaseSlot()
	case replica.Trimming():
		if c.granted { // a request that is still waiting keeps its place
			c.releaseSlot()
		}
	case c.slots == nil:
		c.requestSlot()
	case c.granted:
		if c.job = replica.Compaction().StartPass(); c.job != nil {
			c.counted = true
			c.compactions.passes.Add(1)
		}
	}
	if c.job != nil {
		c.began, c.io, c.floor = c.seams.Clock.Now().Elapsed, compaction.Stats{}, c.compactionFloor()
		c.freeBytes, _ = c.checkCompactionSpace(c.floor)
		c.stepJob()
	}
}

func (c *compactionRunner) requestSlot() {
	weight := c.host.active().log.Size().Bytes
	c.slots = c.compactions.large
	if weight <= c.limits.SmallPartitionBytes {
		c.slots = c.compactions.small
	}
	if c.passRetry.diskFull { // the size was a poor estimate, or other passes took the space
		weight = exclusiveWeight
	}
	self, _ := c.host.ref()
	c.slots.RequestWeighted(c.replica, self, slots.UrgentNone, weight)
}

func (c *compactionRunner) releaseSlot() {
	if c.counted {
		c.counted = false
		c.compactions.passes.Add(-1)
	}
	if c.slots != nil {
		c.slots.Release(c.replica)
		c.slots, c.granted = nil, false
	}
}

// stepJob runs the next step of the job, unless it must be aborted.
func (c *compactionRunner) stepJob() {
	running := c.job
	if c.suspended || running.Obsolete() || c.host.leaving() || c.host.steppingAside() {
		c.abortJob(nil)
		return
	}
	if _, err := c.checkCompactionSpace(c.floor); err != nil && running.Pass() {
		c.abortJob(err)
		return
	}
	began, done := c.seams.Clock.Now().Elapsed, false
	c.onPool = true
	c.host.runJob(env.WorkCompact, "compact", func(env.Job) (err error) {
		done, err = running.Step()
		return err
	}, func(err error) {
		c.onPool = false
		if !c.host.running() {
			c.stop()
			return
		}
		bytes := c.countStep(done && err == nil)
		switch {
		case err != nil:
			c.abortJob(err)
		case done:
			c.jobCompleted()
		default:
			c.host.after(c.compactionPause(bytes, c.seams.Clock.Now().Elapsed-began), c.stepJob)
		}
	})
}

// countStep accounts for the last step, and returns its bytes of I/O.
func (c *compactionRunner) countStep(completed bool) int64 {
	io, percent := c.job.Progress()
	step := compaction.Stats{Read: io.Read - c.io.Read, Written: io.Written - c.io.Written}
	c.io, c.status.Percent = io, percent
	passes := int64(0)
	if completed && c.job.Pass() {
		passes = 1
	}
	c.host.active().replica.Compaction().Count(step, passes)
	if c.space.spent(step.Written) {
		c.send(c.diskMonitor, reserveReached{})
	}
	return step.Read + step.Written
}

func (c *compactionRunner) jobCompleted() {
	now := c.seams.Clock.Now()
	if !c.job.Pass() {
		c.dropRetry = (compactionRetry{})
		if c.passRetry.failures == 0 {
			c.status.Waiting = ""
		}
		c.endJob()
		return
	}
	if c.status.Waiting != "" {
		c.log.Info("compaction resumed", "partition", c.title(c.partition))
	}
	took := now.Elapsed - c.began
	c.passRetry, c.status = compactionRetry{}, partitions.CompactionStatus{LastPass: now.Time, LastMillis: took.Milliseconds()}
	c.log.Debug("compaction pass completed", "partition", c.title(c.partition), "took", took,
		"read_bytes", c.io.Read, "written_bytes", c.io.Written)
	c.endJob()
}

// abortJob removes the job's output and ends it. cause is nil if the job was canceled.
func (c *compactionRunner) abortJob(cause error) {
	running := c.job
	if errors.Is(cause, partitions.ErrPoisoned) || errors.Is(cause, partitions.ErrAbortedFile) || isPermanent(cause) {
		c.host.fail(cause)
		return
	}
	c.onPool = true
	c.host.runJob(env.WorkCompact, "abort compaction", func(env.Job) error { return running.Abort() }, func(error) {
		c.onPool = false
		if !c.host.running() {
			c.stop()
			return
		}
		if cause != nil && !running.Obsolete() {
			c.jobFailed(cause)
		}
		c.endJob()
	})
}

// jobFailed reports a failure and schedules the next attempt.
func (c *compactionRunner) jobFailed(err error) {
	retry := &c.dropRetry
	if c.job.Pass() {
		retry = &c.passRetry
	}
	if c.status.Waiting != err.Error() {
		c.log.Warn("compaction failed and will be retried", "partition", c.title(c.partition), "error", err)
	}
	c.status.Waiting = err.Error()
	c.host.noteDamage(err)
	// A pass that has done much I/O waits longer, so that failing attempts do not occupy the disk.
	now := c.seams.Clock.Now().Elapsed
	delay := max(c.limits.delay(retry.failures+1), min(now-c.began, c.limits.CompactionRetry))
	*retry = compactionRetry{failures: retry.failures + 1, blocked: true}
	retry.diskFull = errors.Is(err, partitions.ErrDiskFull)
	if retry.diskFull && c.job.Pass() && c.io.Read > costlyPassBytes {
		retry.freeBytes, retry.giveUp = c.freeBytes, now+c.limits.CompactionRetry
	}
	var again func()
	again = func() {
		freeBytes, _ := c.checkCompactionSpace(c.compactionFloor())
		retry.blocked = freeBytes < 2*retry.freeBytes && c.seams.Clock.Now().Elapsed < retry.giveUp
		if retry.blocked {
			c.host.after(c.limits.SpaceEvery, again)
		}
	}
	c.host.after(delay, again)
}

func (c *compactionRunner) endJob() {
	c.job, c.status.Percent = nil, 0
	c.releaseSlot()
	c.host.active().replica.Compaction().JobEnded()
	if waiter := c.waiter; waiter != nil {
		c.waiter = nil
		waiter()
	}
}

// stop releases the job's files and slot when the instance ends. If a step is on the pool, it
// is called again after that step.
func (c *compactionRunner) stop() {
	c.setCompactionWaiting("")
	if !c.onPool {
		if c.job != nil {
			c.job.Close()
		}
		c.job, c.waiter = nil, nil
		c.releaseSlot()
	}
}

// suspend cancels the running job and starts no other until resume, so that the caller can change
// the store. It calls then once no job is running, unless the instance ends first. A later call
// replaces a function that is still waiting.
func (c *compactionRunner) suspend(then func()) {
	c.suspended = true
	if c.job != nil {
		c.waiter = then
		return
	}
	then()
}

// resume ends a suspension. The store may have another manifest now.
func (c *compactionRunner) resume() {
	c.suspended, c.waiter = false, nil
	if c.host.running() {
		c.host.active().replica.Compaction().ManifestChanged()
	}
}

// describe adds the runner's state to the replica's compaction status.
func (c *compactionRunner) describe(status *partitions.Status) {
	s := &status.Compaction
	s.Running, s.Percent, s.LastPass, s.LastMillis = c.slots != nil, c.status.Percent, c.status.LastPass, c.status.LastMillis
	s.Waiting = c.stallReason()
}

// prepareTrim finds the new base of a trim after a pass, so that appends need not wait for that.
func (c *compactionRunner) prepareTrim(t *replica.Trim) {
	began, bytes := c.seams.Clock.Now().Elapsed, int64(0)
	c.host.runJob(env.WorkCompact, "prepare trim", func(j env.Job) (err error) {
		bytes, err = t.Prepare(j.Log)
		return err
	}, func(err error) {
		switch {
		case !c.host.running():
		case err == nil && bytes > 0:
			c.host.after(c.compactionPause(bytes, c.seams.Clock.Now().Elapsed-began), func() { c.host.storeTrim(t) })
		case err == nil || c.host.active().replica.RaftStatus().First != t.Base.Index+1: // or a snapshot replaced the log
			c.host.active().replica.Trimmed(t.Base)
		default:
			c.trimFailed(t, err)
		}
	})
}

// trimFailed handles an error of Trim.Prepare. The next checkpoint or pass leads to another attempt.
func (c *compactionRunner) trimFailed(t *replica.Trim, err error) {
	if !errors.Is(err, partitions.ErrDamaged) {
		c.host.fail(err) // the log may be poisoned, and reopening it retries the trim
		return
	}
	c.host.noteDamage(err)
	c.host.active().replica.Trimmed(t.Base)
}
