package tiering

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/actors/internal/bucket"
	"troupe/partitions"
	"troupe/partitions/tier"
)

// checkBucket is a leader's part of a bucketChange. It finds out whether the leader reaches the new bucket,
// and whether that has the partition's tiered records. It changes nothing.
func (t *task) checkBucket() {
	t.at.Bucket = t.repair.Bucket
	t.confirmLeader(func() {
		t.downloadTail(tier.ProbeKey(t.at.Cluster, t.repair.ID), 1, 1, func([]byte) error { return nil }, func(err error) {
			switch {
			case err != nil:
				t.repair.finish(fmt.Errorf("its leader, broker %v, reaches another store than the broker that you are "+
					"connected to; check their endpoints", t.r.config.Broker.Node()))
				t.r.endTask(nil)
			case t.needsManifest():
				t.list(t.checkCopiedObjects)
			default:
				t.endBucketCheck(nil)
			}
		})
	})
}

func (t *task) checkCopiedObjects() {
	manifest := tier.Listed{Name: t.state.Name, Size: int64(t.state.ManifestSize)}
	if newer, found := t.newerManifest(); found && t.repair.adopts() {
		manifest = newer
	} else if !t.listing.HasManifest(t.state) {
		t.endBucketCheck(fmt.Errorf("%s does not exist", t.at.URL(t.at.ManifestKey(t.state.Name))))
		return
	}
	t.downloadManifest(manifest, func(m *tier.Manifest, _ tier.State, err error) {
		if err == nil {
			err = t.describeMissing(t.listing.Missing(m, t.logStart()))
		}
		t.endBucketCheck(err)
	})
}

func (t *task) endBucketCheck(missing error) {
	if missing != nil {
		missing = fmt.Errorf("%w; copy all objects there first, or, if they are lost, run `troupe tier takeover %s "+
			"--accept-loss`", missing, t.at.Bucket)
	}
	t.repair.finish(missing)
	t.r.endTask(nil)
}

// repair is an operator's request to a leader. Sweeps carry it out, until one changes nothing more.
type repair struct {
	partitions.TierRepair
	began, polled time.Duration
	fresh         bool // the broker's catalog is newer than the request
	done          bool
	changes       []string
	problem       error
}

// pending reports whether there is a repair that has not ended.
func (q *repair) pending() bool { return q != nil && !q.done }

// allows reports whether there is a repair with one of the actions.
func (q *repair) allows(actions ...partitions.TierAction) bool {
	return q.pending() && slices.Contains(actions, q.Action)
}

func (q *repair) adopts() bool {
	return q.allows(partitions.TierAdopt, partitions.TierKeepBucket, partitions.TierKeepLocal)
}

func (q *repair) finish(problem error) {
	if q.pending() {
		q.done, q.problem = true, problem
	}
}

// ServeRepair starts a repair, or reports on it.
func (r *Runner) ServeRepair(req partitions.TierRepair) (resp partitions.TierRepairAnswer) {
	if resp.Err = r.tiering().Leading(); resp.Err != nil {
		return resp
	}
	r.CheckDue()
	q, now := r.repair, r.config.Broker.Now().Elapsed
	switch {
	case r.term == 0:
		resp.Err = fmt.Errorf("%w: the leader does not know yet that the topic is tiered", partitions.ErrNotReady)
		return resp
	case q != nil && q.ID == req.ID:
	case q.pending() && now-q.polled < r.config.Limits.ReadWait:
		resp.Err = fmt.Errorf("%w: another repair is in progress", partitions.ErrNotReady)
		return resp
	default:
		q.finish(errTaskObsolete)
		q = r.startRepair(req, now)
	}
	q.polled, resp.Term, resp.Done = now, r.term, q.done
	problem := q.problem
	if q.Action == partitions.TierClean && problem == nil && len(r.garbage.keys) > 0 {
		_, err := r.config.Access.MayChange()
		problem = cmp.Or(r.problems.delete, err)
		resp.Done = q.done && problem != nil
	}
	if resp.Changes = strings.Join(q.changes, "; "); problem != nil {
		resp.Problem = problemText(problem)
	}
	return resp
}

func (r *Runner) startRepair(req partitions.TierRepair, now time.Duration) *repair {
	q := &repair{TierRepair: req, began: now, polled: now}
	r.repair = q
	r.confirm(func(_ partitions.TierSettings, err error) {
		q.fresh = true
		if err != nil {
			q.finish(err)
		}
		if t := r.task; t != nil && t.proposed == 0 && q.Bucket != "" {
			t.fail(errTaskObsolete) // it may hang on a store that is gone
		}
		r.retryAt = 0
		r.startTask()
	})
	return q
}

// dueRepair returns the repair that a task can carry out now, or nil. denied is from Access.MayChange.
func (r *Runner) dueRepair(denied error, now time.Duration) *repair {
	switch q := r.repair; {
	case !q.pending() || !q.fresh:
	case now-q.polled >= bucket.RepairTimeout:
		r.repair = nil
	case denied == nil && q.Action == partitions.TierClean && r.config.Access.Deferring():
		q.finish(errors.New(r.config.Access.DeferralNotice()))
	case denied == nil || q.Bucket != "":
		return q
	case errors.Is(denied, bucket.ErrNotOwner) || now-q.began >= bucket.RepairTimeout:
		q.finish(denied)
	}
	return nil
}
