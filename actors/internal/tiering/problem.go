package tiering

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/actors/internal/bucket"
	"troupe/partitions"
	"troupe/partitions/tier"
)

const (
	// readProblemTime is how long a failed download is reported.
	readProblemTime = 15 * time.Second
	// slowTaskTime is how long a leader waits for the store before it reports that.
	slowTaskTime = 30 * time.Second
)

// problems has a leader's latest errors. Each is nil once its kind of work has succeeded.
type problems struct {
	task, blocked, delete error
	read                  error
	readAt                time.Duration
	// denied is why the bucket cannot be changed, and waiting the monotonic time since when work waits
	// for that, or 0.
	denied  error
	waiting time.Duration
}

// noteDenial takes the error of Access.MayChange. The short waits of a start are not reported.
func (p *problems) noteDenial(err error, hasWork bool, now time.Duration) {
	switch p.denied = nil; {
	case errors.Is(err, bucket.ErrNotOwner):
		p.denied = err
	case err == nil || !hasWork:
		p.waiting = 0
	case p.waiting == 0:
		p.waiting = max(1, now)
	case !bucket.IsPending(err) || now-p.waiting >= slowTaskTime:
		p.denied = err
	}
}

func problemText(err error) string { return strings.TrimPrefix(err.Error(), "partitions: ") }

// Stall is a leader's published problem with tiered storage.
type Stall struct {
	Reason  string
	Backlog int64
}

// problem returns what an operator should know, or "".
func (r *Runner) problem(now time.Duration) string {
	p := &r.problems
	if now-p.readAt >= readProblemTime {
		p.read = nil
	}
	if err := cmp.Or(p.denied, p.task, r.sweeps.problem, p.blocked, p.read, p.delete); err != nil {
		return problemText(err)
	}
	if t := r.task; t != nil && t.putSince != 0 && now-t.putSince >= slowTaskTime {
		return fmt.Sprintf("an upload to %s has not finished after %v", t.at.Bucket, slowTaskTime)
	}
	if n := r.tiering().State().Segments; n >= tier.MaxSegments/10*9 {
		return fmt.Sprintf("the partition is near its limit of %d tiered segments; lower its retention", tier.MaxSegments)
	}
	return ""
}

// publishProblem publishes the problem, and logs when one begins or ends.
func (r *Runner) publishProblem(now time.Duration) {
	reason, old := r.problem(now), r.stall.Load()
	switch {
	case reason != "":
		if old == nil {
			r.config.Broker.Logger().Warn("tiered storage failed and will be retried", "partition", r.config.Broker.Title(r.partition), "error", reason)
		}
		r.stall.Store(&Stall{reason, r.tiering().Status().Backlog})
	case old != nil:
		r.config.Broker.Logger().Info("tiered storage resumed", "partition", r.config.Broker.Title(r.partition))
		r.stall.Store(nil)
	}
}

// Describe adds to the status of a running replica.
func (r *Runner) Describe(s *partitions.Status) {
	s.Tier.Orphans = int64(len(r.sweeps.orphans))
	if stall := r.stall.Load(); stall != nil {
		s.Tier.Problem = stall.Reason
	}
}
