package tiering

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// Runner does the I/O of tiered storage for one instance of a partition. Any replica reads tiered
// records (read.go). A leader also changes the manifest (update.go) and compares it with
// the bucket (sweep.go).
//
// Invariant: at most one task runs, from its first step until its state is applied or it has failed.
// So each manifest follows the committed one, and a listing never shows an upload in progress.
type Runner struct {
	config    *Config
	puts      *runningPuts
	host      Host
	partition id.Partition
	replica   id.Replica
	stall     *atomic.Pointer[Stall] // nil unless the leader has a problem

	term     id.Term       // in which the replica leads a tiered partition, or 0
	elected  time.Duration // monotonic time at which that began
	task     *task
	failures int           // of consecutive tasks
	retryAt  time.Duration // no task starts earlier
	// discarding is set while the catalog confirms that tiered records are to be deleted.
	discarding bool

	sweeps   sweeps
	garbage  garbage
	repair   *repair // the last one in this term, or nil
	problems problems
}

// Host is what tiered storage needs from its partition.
type Host interface {
	env.Partition
	Self() *actor.PID
	// Quarantine returns that of the current instance, or nil if it has a replica.
	Quarantine() *replica.Quarantine
	// LogOpen reports whether the partition has a running or a quarantined replica.
	LogOpen() bool
	// Leaving reports whether the partition is about to stop.
	Leaving() bool
	Settings() *partitions.Settings
	// RebuildAborted restarts the replica, and returns true, if err is about a file of aborted ranges.
	RebuildAborted(err error) bool
	// CarryOut carries out the replica's outbox.
	CarryOut()
}

// NewRunner returns the runner for a new instance of a replica. It publishes its problem in stall.
func (s *Services) NewRunner(host Host, p id.Partition, r id.Replica, stall *atomic.Pointer[Stall]) Runner {
	return Runner{config: &s.config, puts: &s.puts, host: host, partition: p, replica: r, stall: stall}
}

// location returns the place of the partition's objects.
func (r *Runner) location() tier.Location {
	state := r.config.Router.Catalog()
	return tier.Location{Bucket: state.TierBucket(), Cluster: state.Cluster, Partition: r.partition}
}

// Stop ends the task of an instance that ends.
func (r *Runner) Stop() {
	r.config.Uploads.Release(r.replica)
	r.task, r.term = nil, 0
	r.stall.Store(nil)
}

func (r *Runner) tiering() *replica.Tiering { return r.host.Replica().Tiering() }

// leadsIn reports whether the replica leads in a term, and is not about to stop.
func (r *Runner) leadsIn(term id.Term) bool {
	if !r.host.Running() || r.host.Leaving() {
		return false
	}
	s := r.host.Replica().RaftStatus()
	return s.Ready && s.Term == term
}

// Step continues a task that waits for a slot or for its entry, and notices the end of a term.
func (r *Runner) Step() {
	if r.task != nil {
		r.task.poll()
	}
	if r.term != 0 && !r.leadsIn(r.term) {
		r.term, r.problems, r.sweeps, r.repair = 0, problems{}, sweeps{}, nil
		r.stall.Store(nil)
	}
}

// CheckDue does a leader's periodic work.
func (r *Runner) CheckDue() {
	s := r.host.Replica().RaftStatus()
	if !r.host.Settings().Tiering.Used || !r.leadsIn(s.Term) {
		return
	}
	now := r.config.Broker.Now()
	if r.term != s.Term {
		r.term, r.failures, r.retryAt, r.problems = s.Term, 0, 0, problems{}
		r.elected, r.sweeps, r.repair = now.Elapsed, sweeps{}, nil
		r.sweeps.restart(now.Elapsed)
	}
	if now.Elapsed-r.elected >= 3*r.config.Limits.TierClaimWait {
		r.tiering().Checked() // local records must not wait for the store any longer
	}
	r.tiering().FollowStart(now)
	r.discard()
	r.plan(now)
	r.startTask()
	r.publishProblem(now.Elapsed)
}

// plan searches for the records to upload. It also runs during a task or an outage, to report the backlog.
func (r *Runner) plan(now partitions.Moment) {
	plan := r.tiering().Plan(now)
	if plan == nil {
		return
	}
	r.host.RunJob(env.WorkBackground, "plan upload", func(j env.Job) error { return plan.Run(j.Log) }, func(err error) {
		r.host.NoteDamage(err)
		if r.host.Running() {
			r.tiering().Planned(plan, err, r.config.Broker.Now())
			r.startTask()
		}
	})
}

// startTask starts the task that is due, if any.
func (r *Runner) startTask() {
	now := r.config.Broker.Now()
	if r.task != nil || now.Elapsed < r.retryAt || !r.leadsIn(r.term) {
		return
	}
	state, logStart := r.tiering().State(), r.host.Replica().Reads().Bounds().LogStart
	upload, err := r.tiering().UploadDue(now)
	r.problems.blocked = err
	t := &task{r: r, term: r.term, at: r.location(), state: state, upload: upload}
	t.tenure, t.denied = r.config.Access.MayChange()
	t.deferring = r.config.Access.Deferring()
	t.at.Bucket, t.repair = t.tenure.Bucket, r.dueRepair(t.denied, now.Elapsed)
	s, expired := &r.sweeps, state.HasExpired(t.expiredBefore())
	r.problems.noteDenial(t.denied, upload || expired, now.Elapsed)
	switch {
	case t.repair != nil && t.repair.Bucket != "":
		r.task = t
		t.checkBucket()
	case errors.Is(t.denied, bucket.ErrNotOwner):
		s.under, r.failures, r.problems.task = bucket.Tenure{}, 0, nil
	case t.repair != nil || now.Elapsed >= s.at || t.denied == nil && s.under != t.tenure ||
		s.problem != nil && s.until <= logStart:
		r.task = t
		t.sweep()
	case (upload || expired) && t.denied == nil && !s.stopped:
		// A bucket that is at its quota rejects segments until the expired ones are deleted.
		r.task, t.upload = t, upload && (r.failures == 0 || !expired)
		if state.IsZero() && t.tenure.Owner > 0 {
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
func (r *Runner) endTask(err error) {
	t, now := r.task, r.config.Broker.Now()
	r.task = nil
	r.config.Uploads.Release(r.replica)
	switch {
	case t.term != r.term || !r.leadsIn(t.term):
	case err == nil:
		if t.updated {
			r.failures, r.problems.task = 0, nil
		}
		r.plan(now)
		r.startTask()
	case t.at.Bucket != t.tenure.Bucket && !errors.Is(err, errTaskObsolete): // see checkBucket
		t.repair.finish(err)
	default:
		r.failures++
		r.retryAt = now.Elapsed + r.config.Limits.Backoff(r.failures)
		if !errors.Is(err, errTaskObsolete) {
			r.problems.task = err
			t.repair.finish(err)
			r.sweeps.restart(now.Elapsed)
		}
	}
}

// discard deletes the tiered records of a topic whose tiering was turned off.
func (r *Runner) discard() {
	if r.discarding || !r.host.Settings().Tiering.Discard || !r.tiering().HasRecords() {
		return
	}
	r.discarding = true
	term := r.term
	r.confirm(func(settings partitions.TierSettings, err error) {
		if r.discarding = false; err == nil && settings.Discard && r.leadsIn(term) {
			r.tiering().Discard(r.config.Broker.Now())
		}
	})
}

// confirm passes the topic's settings, from a catalog that is newer than the call, to then. This
// broker's own may be so old that they belong to an earlier use of tiering. A purged topic has zero
// settings.
func (r *Runner) confirm(then func(partitions.TierSettings, error)) {
	router, resume, topicID := r.config.Router, r.host.Resumer(), r.partition.Topic
	router.Refresh(func(err error) {
		var settings partitions.TierSettings
		if topic := router.Catalog().StoredTopic(topicID); topic != nil {
			settings = topic.Effective().Tiering
		}
		resume(func() { then(settings, err) })
	})
}
