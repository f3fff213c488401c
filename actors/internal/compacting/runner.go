package compacting

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Runner runs the compaction jobs of one instance of a partition, step by step on the pool.
//
//	idle ──► waiting for a slot ──► stepping ◄──► pausing
//	 ▲                                  │
//	 └────────── aborting ◄─────────────┤ failed or canceled
//	 └──────────────────────────────────┘ done
//
// Invariants: at most one step of job is on the pool, and the actor does not touch job meanwhile.
// No job starts while the runner is suspended.
type Runner struct {
	env.NoFeature
	setup

	slots   *slots.Slots // where a slot is held or awaited; nil otherwise
	granted bool
	counted bool // in Services.passes

	job       *replica.CompactionJob
	onPool    bool
	began     time.Duration    // when job started
	io        compaction.Stats // of job, as far as it is counted
	floor     int64            // see Floor
	freeBytes int64            // the space above floor when job started

	suspended bool
	waiter    func() // to call when job has ended

	// passRetry and dropRetry hold back that kind of job after a failure.
	passRetry, dropRetry backOff
	status               partitions.CompactionStatus // only the fields that describe passes
	planErrors           planErrors
}

// setup is the part of a Runner that outlasts the instances of its partition.
type setup struct {
	services  *Services
	host      Host
	partition id.Partition
	replica   id.Replica
	stall     *atomic.Pointer[string] // why compaction cannot proceed, or nil
}

// Host is what compaction needs from its partition.
type Host interface {
	env.Partition
	Self() *actor.PID
	Settings() *partitions.Settings
	// LeadTerm returns the term in which the replica leads and serves, or 0.
	LeadTerm() uint64
	// Leaving reports whether the partition is about to stop.
	Leaving() bool
	// SteppingAside reports whether the replica will restart as soon as it no longer leads.
	SteppingAside() bool
	// Fail ends the instance.
	Fail(err error)
	// NeedRetention makes the ticker ask for the checks of retention, which include CheckDue.
	NeedRetention()
	// StoreTrim sends a trim to storage.
	StoreTrim(t *replica.Trim)
	// Compacted responds to a request to compact the partition.
	Compacted(a partitions.CompactAnswer)
}

// NewRunner returns the runner of a replica. It publishes its problem in stall.
func (s *Services) NewRunner(host Host, p id.Partition, r id.Replica, stall *atomic.Pointer[string]) Runner {
	return Runner{setup: setup{services: s, host: host, partition: p, replica: r, stall: stall}}
}

func (c *Runner) title() string { return c.services.Broker.Title(c.partition) }

// backOff is the back-off after failed jobs.
type backOff struct {
	failures int
	blocked  bool
	diskFull bool // the last job ran out of space
	// freeBytes is the free space that was too little for the last pass. Until giveUp, a pass
	// starts only with twice that much. Both are 0 if the pass failed for another reason.
	freeBytes int64
	giveUp    time.Duration
}

// Reset implements env.Feature.
func (c *Runner) Reset() { *c = Runner{setup: c.setup} }

// EndTurn starts the next job.
func (c *Runner) EndTurn() (needsTicks bool) {
	c.startJob()
	return false
}

// SlotGranted handles the grant of a slot, which may be for a request that was withdrawn.
func (c *Runner) SlotGranted(by *slots.Slots) {
	if by == c.slots {
		c.granted = by.Holds(c.replica)
	}
}

// startJob starts the job that the replica needs next, if any. It runs after every turn.
func (c *Runner) startJob() {
	replica := c.host.Replica()
	c.publishStall(c.stallReason())
	if !replica.Compaction().Active() && c.slots == nil || c.job != nil {
		return
	}
	if replica.Compaction().Active() {
		c.host.NeedRetention()
	}
	allowed := !c.suspended && !c.host.Leaving() && !c.host.SteppingAside()
	if allowed && !c.dropRetry.blocked {
		c.job = replica.Compaction().StartDrop()
	}
	switch {
	case c.job != nil:
	case !allowed || c.passRetry.blocked || !replica.Compaction().NeedsPass():
		c.ReleaseSlot()
	case replica.Trimming():
		if c.granted { // a request that is still waiting keeps its place
			c.ReleaseSlot()
		}
	case c.slots == nil:
		c.requestSlot()
	case c.granted:
		if c.job = replica.Compaction().StartPass(); c.job != nil {
			c.counted = true
			c.services.passes.Add(1)
		}
	}
	if c.job != nil {
		c.began, c.io, c.floor = c.services.Broker.Now().Elapsed, compaction.Stats{}, c.services.Floor()
		c.freeBytes, _ = c.services.checkSpace(c.floor)
		c.stepJob()
	}
}

func (c *Runner) requestSlot() {
	weight := c.host.Log().Size().Bytes
	c.slots = c.services.Large
	if weight <= c.services.Limits.SmallPartitionBytes {
		c.slots = c.services.Small
	}
	if c.passRetry.diskFull { // the size was a poor estimate, or other passes took the space
		weight = exclusiveWeight
	}
	c.slots.RequestWeighted(c.replica, c.host.Self(), slots.UrgentNone, weight)
}

// ReleaseSlot gives up the slot, or the request for one.
func (c *Runner) ReleaseSlot() {
	if c.counted {
		c.counted = false
		c.services.passes.Add(-1)
	}
	if c.slots != nil {
		c.slots.Release(c.replica)
		c.slots, c.granted = nil, false
	}
}

// stepJob runs the next step of the job, unless it must be aborted.
func (c *Runner) stepJob() {
	running := c.job
	if c.suspended || running.Obsolete() || c.host.Leaving() || c.host.SteppingAside() {
		c.abortJob(nil)
		return
	}
	if _, err := c.services.checkSpace(c.floor); err != nil && running.Pass() {
		c.abortJob(err)
		return
	}
	began, done := c.services.Broker.Now().Elapsed, false
	c.onPool = true
	c.host.RunJob(env.WorkCompact, "compact", func(env.Job) (err error) {
		done, err = running.Step()
		return err
	}, func(err error) {
		c.onPool = false
		if !c.host.Running() {
			c.Stop()
			return
		}
		bytes := c.countStep(done && err == nil)
		switch {
		case err != nil:
			c.abortJob(err)
		case done:
			c.jobCompleted()
		default:
			c.host.After(c.services.Pause(bytes, c.services.Broker.Now().Elapsed-began), c.stepJob)
		}
	})
}

// countStep accounts for the last step, and returns its bytes of I/O.
func (c *Runner) countStep(completed bool) int64 {
	io, percent := c.job.Progress()
	step := compaction.Stats{Read: io.Read - c.io.Read, Written: io.Written - c.io.Written}
	c.io, c.status.Percent = io, percent
	passes := int64(0)
	if completed && c.job.Pass() {
		passes = 1
	}
	c.host.Replica().Compaction().Count(step, passes)
	c.services.Disk.Spent(step.Written)
	return step.Read + step.Written
}

func (c *Runner) jobCompleted() {
	now := c.services.Broker.Now()
	if !c.job.Pass() {
		c.dropRetry = (backOff{})
		if c.passRetry.failures == 0 {
			c.status.Waiting = ""
		}
		c.endJob()
		return
	}
	if c.status.Waiting != "" {
		c.services.Broker.Logger().Info("compaction resumed", "partition", c.title())
	}
	took := now.Elapsed - c.began
	c.passRetry, c.status = backOff{}, partitions.CompactionStatus{LastPass: now.Time, LastMillis: took.Milliseconds()}
	c.services.Broker.Logger().Debug("compaction pass completed", "partition", c.title(), "took", took,
		"read_bytes", c.io.Read, "written_bytes", c.io.Written)
	c.endJob()
}

// abortJob removes the job's output and ends it. cause is nil if the job was canceled.
func (c *Runner) abortJob(cause error) {
	running := c.job
	if errors.Is(cause, partitions.ErrPoisoned) || errors.Is(cause, partitions.ErrAbortedFile) || env.IsPermanent(cause) {
		c.host.Fail(cause)
		return
	}
	c.onPool = true
	c.host.RunJob(env.WorkCompact, "abort compaction", func(env.Job) error { return running.Abort() }, func(error) {
		c.onPool = false
		if !c.host.Running() {
			c.Stop()
			return
		}
		if cause != nil && !running.Obsolete() {
			c.jobFailed(cause)
		}
		c.endJob()
	})
}

// jobFailed reports a failure and schedules the next attempt.
func (c *Runner) jobFailed(err error) {
	retry := &c.dropRetry
	if c.job.Pass() {
		retry = &c.passRetry
	}
	if c.status.Waiting != err.Error() {
		c.services.Broker.Logger().Warn("compaction failed and will be retried", "partition", c.title(), "error", err)
	}
	c.status.Waiting = err.Error()
	c.host.NoteDamage(err)
	// A pass that has done much I/O waits longer, so that failing attempts do not occupy the disk.
	now := c.services.Broker.Now().Elapsed
	delay := max(c.services.Limits.Delay(retry.failures+1), min(now-c.began, c.services.Limits.CompactionRetry))
	*retry = backOff{failures: retry.failures + 1, blocked: true}
	retry.diskFull = errors.Is(err, partitions.ErrDiskFull)
	if retry.diskFull && c.job.Pass() && c.io.Read > costlyPassBytes {
		retry.freeBytes, retry.giveUp = c.freeBytes, now+c.services.Limits.CompactionRetry
	}
	var again func()
	again = func() {
		freeBytes, _ := c.services.checkSpace(c.services.Floor())
		retry.blocked = freeBytes < 2*retry.freeBytes && c.services.Broker.Now().Elapsed < retry.giveUp
		if retry.blocked {
			c.host.After(c.services.Limits.SpaceEvery, again)
		}
	}
	c.host.After(delay, again)
}

func (c *Runner) endJob() {
	c.job, c.status.Percent = nil, 0
	c.ReleaseSlot()
	c.host.Replica().Compaction().JobEnded()
	if waiter := c.waiter; waiter != nil {
		c.waiter = nil
		waiter()
	}
}

// Stop releases the job's files and slot when the instance ends. If a step is on the pool, it
// is called again after that step.
func (c *Runner) Stop() {
	c.publishStall("")
	if !c.onPool {
		if c.job != nil {
			c.job.Close()
		}
		c.job, c.waiter = nil, nil
		c.ReleaseSlot()
	}
}

// Suspend cancels the running job and starts no other until Resume, so that the caller can change
// the store. It calls then once no job is running, unless the instance ends first. A later call
// replaces a function that is still waiting.
func (c *Runner) Suspend(then func()) {
	c.suspended = true
	if c.job != nil {
		c.waiter = then
		return
	}
	then()
}

// Resume ends a suspension. The store may have another manifest now.
func (c *Runner) Resume() {
	c.suspended, c.waiter = false, nil
	if c.host.Running() {
		c.host.Replica().Compaction().ManifestChanged()
	}
}

// Describe adds the runner's state to the replica's compaction status.
func (c *Runner) Describe(status *partitions.Status) {
	s := &status.Compaction
	s.Running, s.Percent, s.LastPass, s.LastMillis = c.slots != nil, c.status.Percent, c.status.LastPass, c.status.LastMillis
	s.Waiting = c.stallReason()
}

// PrepareTrim finds the new base of a trim after a pass, so that appends need not wait for that.
func (c *Runner) PrepareTrim(t *replica.Trim) {
	began, bytes := c.services.Broker.Now().Elapsed, int64(0)
	c.host.RunJob(env.WorkCompact, "prepare trim", func(j env.Job) (err error) {
		bytes, err = t.Prepare(j.Log)
		return err
	}, func(err error) {
		switch {
		case !c.host.Running():
		case err == nil && bytes > 0:
			c.host.After(c.services.Pause(bytes, c.services.Broker.Now().Elapsed-began), func() { c.host.StoreTrim(t) })
		case err == nil || c.host.Replica().RaftStatus().First != t.Base.Index+1: // or a snapshot replaced the log
			c.host.Replica().Trimmed(t.Base)
		default:
			c.trimFailed(t, err)
		}
	})
}

// trimFailed handles an error of Trim.Prepare. The next checkpoint or pass leads to another attempt.
func (c *Runner) trimFailed(t *replica.Trim, err error) {
	if !errors.Is(err, partitions.ErrDamaged) {
		c.host.Fail(err) // the log may be poisoned, and reopening it retries the trim
		return
	}
	c.host.NoteDamage(err)
	c.host.Replica().Trimmed(t.Base)
}
