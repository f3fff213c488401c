package actors

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/tier"
)

const (
	// readProblemTime is how long a failed download is reported.
	readProblemTime = 15 * time.Second
	// slowTaskTime is how long a leader waits for the store before it reports that.
	slowTaskTime = 30 * time.Second
)

// tierProblems has a leader's latest errors. Each is nil once its kind of work has succeeded.
type tierProblems struct {
	task, blocked, delete error
	read                  error
	readAt                time.Duration
	// denied is why the bucket cannot be changed, and waiting the monotonic time since when work waits
	// for that, or 0.
	denied  error
	waiting time.Duration
}

// noteDenial takes the error of mayChangeBucket. The short waits of a start are not reported.
func (p *tierProblems) noteDenial(err error, hasWork bool, now time.Duration) {
	switch p.denied = nil; {
	case errors.Is(err, errNotOwner):
		p.denied = err
	case err == nil || !hasWork:
		p.waiting = 0
	case p.waiting == 0:
		p.waiting = max(1, now)
	case err != errUnconfirmed && err != errFrozen || now-p.waiting >= slowTaskTime:
		p.denied = err
	}
}

func problemText(err error) string { return strings.TrimPrefix(err.Error(), "partitions: ") }

// tierStall is a leader's published problem with tiered storage.
type tierStall struct {
	reason  string
	backlog int64
}

// problem returns what an operator should know, or "".
func (r *tierRunner) problem(now time.Duration) string {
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
func (r *tierRunner) publishProblem(now time.Duration) {
	reason, old := r.problem(now), r.tierStall.Load()
	switch {
	case reason != "":
		if old == nil {
			r.log.Warn("tiered storage failed and will be retried", "partition", r.title(r.partition), "error", reason)
		}
		r.tierStall.Store(&tierStall{reason, r.tiering().Status().Backlog})
	case old != nil:
		r.log.Info("tiered storage resumed", "partition", r.title(r.partition))
		r.tierStall.Store(nil)
	}
}

func (r *tierRunner) describe(s *partitions.Status) {
	s.Tier.Orphans = int64(len(r.sweeps.orphans))
	if stall := r.tierStall.Load(); stall != nil {
		s.Tier.Problem = stall.reason
	}
}

// tierProblem describes the leaders that cannot use the store, or returns "". They share one message,
// because an outage affects all of them.
func (v *routingView) tierProblem() string {
	var first, reason string
	count, backlog := 0, int64(0)
	for _, a := range v.liveAddresses() {
		if stall := a.tierStall.Load(); stall != nil {
			if count++; count == 1 {
				first, reason = v.title(a), stall.reason
			}
			backlog += stall.backlog
		}
	}
	if count == 0 {
		return ""
	}
	if count > 1 {
		first += fmt.Sprintf(" (and %d more)", count-1)
	}
	return fmt.Sprintf("%s: tiered storage failed and will be retried, with %d MiB waiting for upload: %s; "+
		"`troupe tier check` tests the store", first, (backlog+1<<20-1)>>20, reason)
}
