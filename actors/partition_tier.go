package actors

import (
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// tierRunner does the I/O of tiered storage for one instance of a partition. Any replica reads tiered
// records (tier_read.go). A leader also changes the manifest (tier_update.go) and compares it with
// the bucket (tier_sweep.go).
//
// Invariant: at most one task runs, from its first step until its state is applied or it has failed.
// So each manifest follows the committed one, and a listing never shows an upload in progress.
type tierRunner struct {
	featureBase
	host tierHost

	term     id.Term       // in which the replica leads a tiered partition, or 0
	elected  time.Duration // monotonic time at which that began
	task     *tierTask
	failures int           // of consecutive tasks
	retryAt  time.Duration // no task starts earlier
	// discarding is set while the catalog confirms that tiered records are to be deleted.
	discarding bool

	sweeps   tierSweeps
	garbage  tierGarbage
	repair   *tierRepair // the last one in this term, or nil
	problems tierProblems
}

// tierHost is what tiered storage needs from its partition.
type tierHost interface {
	featureHost
	ref() (self *actor.PID, instance uint64)
	logOpen() bool
	leaving() bool
	topicSettings() *partitions.Settings
	rebuildAborted(err error) bool
	carryOutReplica()
}

func (r *tierRunner) reset() { *r = tierRunner{featureBase: r.featureBase, host: r.host} }

func (r *tierRunner) stop() {
	r.tiers.uploads.Release(r.replica)
	r.task, r.term = nil, 0
	r.tierStall.Store(nil)
}

func (r *tierRunner) tiering() *partitions.Tiering { return r.host.active().replica.Tiering() }

// leadsIn reports whether the replica leads in a term, and is not about to stop.
func (r *tierRunner) leadsIn(term id.Term) bool {
	if !r.host.running() || r.host.leaving() {
		return false
	}
	s := r.host.active().replica.RaftStatus()
	return s.Ready && s.Term == term
}

// step continues a task that waits for a slot or for its entry, and notices the end of a term.
func (r *tierRunner) step() {
	if r.task != nil {
		r.task.poll()
	}
	if r.term != 0 && !r.leadsIn(r.term) {
		r.term, r.problems, r.sweeps, r.repair = 0, tierProblems{}, tierSweeps{}, nil
		r.tierStall.Store(nil)
	}
}

// checkDue does a leader's periodic work.
func (r *tierRunner) checkDue() {
	s := r.host.active().replica.RaftStatus()
	if !r.host.topicSettings().Tiering.Used || !r.leadsIn(s.Term) {
		return
	}
	now := r.seams.Clock.Now()
	if r.term != s.Term {
		r.term, r.failures, r.retryAt, r.problems = s.Term, 0, 0, tierProblems{}
		r.elected, r.sweeps, r.repair = now.Elapsed, tierSweeps{}, nil
		r.sweeps.restart(now.Elapsed)
	}
	if now.Elapsed-r.elected >= 3*r.limits.TierClaimWait {
		r.tiering().Checked() // local records must not wait for the store any longer
	}
	r.tiering().FollowStart(now)
	r.discard()
	r.plan(now)
	r.startTask()
	r.publishProblem(now.Elapsed)
}

// plan searches for the records to upload. It also runs during a task or an outage, to report the backlog.
func (r *tierRunner) plan(now partitions.Moment) {
	plan := r.tiering().Plan(now)
	if plan == nil {
		return
	}
	r.host.runJob(WorkBackground, "plan upload", func(j env.Job) error { return plan.Run(j.Log) }, func(err error) {
		r.host.noteDamage(err)
		if r.host.running() {
			r.tiering().Planned(plan, err, r.seams.Clock.Now())
			r.startTask()
		}
	})
}

// startTask starts the task that is due, if any.
func (r *tierRunner) startTask() {
	now := r.seams.Clock.Now()
	if r.task != nil || now.Elapsed < r.retryAt || !r.leadsIn(r.term) {
		return
	}
	state, logStart := r.tiering().State(), r.host.active().replica.Bounds().LogStart
	upload, err := r.tiering().UploadDue(now)
	r.problems.blocked = err
	t := &tierTask{r: r, term: r.term, at: r.tierLocation(r.partition), state: state, upload: upload}
	t.tenure, t.denied = r.mayChangeBucket()
	t.at.Bucket, t.repair = t.tenure.bucket, r.dueRepair(t.denied, now.Elapsed)
	s, expired := &r.sweeps, state.HasExpired(logStart)
	r.problems.noteDenial(t.denied, upload || expired, now.Elapsed)
	switch {
	case t.repair != nil && t.repair.Bucket != "":
		r.task = t
		t.checkBucket()
	case errors.Is(t.denied, errNotOwner):
		s.under, r.failures, r.problems.task = tenure{}, 0, nil
	case t.repair != nil || now.Elapsed >= s.at || t.denied == nil && s.under != t.tenure ||
		s.problem != nil && s.until <= logStart:
		r.task = t
		t.sweep()
	case (upload || expired) && t.denied == nil && !s.stopped:
		// A bucket that is at its quota rejects segments until the expired ones are deleted.
		r.task, t.upload = t, upload && (r.failures == 0 || !expired)
		if state.IsZero() && t.tenure.owner > 0 {
			// An empty manifest comes first. To a copy of the cluster, a first upload that was committed would
			// otherwise look like one that was abandoned.
			t.upload = false
		}
		t.loadManifest(t.update)
	case t.denied == nil:
		r.failures, r.problems.task = 0, nil // the work that failed is no longer needed
	}
}

// errTaskObsolete ends a task without a problem to report.
var errTaskObsolete = errors.New("the task is no longer needed")

// endTask ends the running task. After a failure, the bucket is listed before anything is packed
// again: that finds out cheaply whether the store is back, and finds what the task has left behind.
func (r *tierRunner) endTask(err error) {
	t, now := r.task, r.seams.Clock.Now()
	r.task = nil
	r.tiers.uploads.Release(r.replica)
	switch {
	case t.term != r.term || !r.leadsIn(t.term):
	case err == nil:
		if t.updated {
			r.failures, r.problems.task = 0, nil
		}
		r.plan(now)
		r.startTask()
	case t.at.Bucket != t.tenure.bucket && !errors.Is(err, errTaskObsolete): // see checkBucket
		t.repair.finish(err)
	default:
		r.failures++
		r.retryAt = now.Elapsed + r.limits.delay(r.failures)
		if !errors.Is(err, errTaskObsolete) {
			r.problems.task = err
			t.repair.finish(err)
			r.sweeps.restart(now.Elapsed)
		}
	}
}

// discard deletes the tiered records of a topic whose tiering was turned off.
func (r *tierRunner) discard() {
	if r.discarding || !r.host.topicSettings().Tiering.Discard || !r.tiering().HasRecords() {
		return
	}
	r.discarding = true
	term := r.term
	r.confirm(func(settings partitions.TierSettings, err error) {
		if r.discarding = false; err == nil && settings.Discard && r.leadsIn(term) {
			r.tiering().Discard(r.seams.Clock.Now())
		}
	})
}

// confirm passes the topic's settings, from a catalog that is newer than the call, to then. This
// broker's own may be so old that they belong to an earlier use of tiering. A purged topic has zero
// settings.
func (r *tierRunner) confirm(then func(partitions.TierSettings, error)) {
	s, resume, topicID := r.shared, r.host.resumer(), r.partition.Topic
	s.router.Refresh(func(err error) {
		var settings partitions.TierSettings
		if topic := s.router.Catalog().StoredTopic(topicID); topic != nil {
			settings = topic.Effective().Tiering
		}
		resume(func() { then(settings, err) })
	})
}
