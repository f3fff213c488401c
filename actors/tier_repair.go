package actors

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A request to check or repair a partition's objects, and its response, from feature level 16 on:
//
//	56 repair tier   id u64 | action u8 | bucket: length u32, bytes
//	                 term u64 | done u8 | changes, problem: length u32, bytes
const reqRepairTier = 56

// RepairTier starts or polls a partitions.TierRepair. It may be repeated after any error.
func (r *Router) RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer)) {
	call := tierRepairKind.newCall(q, done)
	if err := r.shared.fence.err(); err != nil {
		call.reject(err)
	} else if state := r.Catalog(); state.Level < tierRepairKind.level {
		call.reject(r.plannerInput(state).Below("repairs of tiered storage need", tierRepairKind.level))
	} else {
		r.send(p, call)
	}
}

type tierRepairRequest = replicaCall[partitions.TierRepair, partitions.TierRepairAnswer]

// tierRepairKind has no passTo, because the tierRunner serves the request.
var tierRepairKind = callKind[partitions.TierRepair, partitions.TierRepairAnswer]{
	requestKind: requestKind{number: reqRepairTier, level: catalog.Safeguards},

	requestNumber: func(req *partitions.TierRepair) *partitions.Request { return &req.Request },
	errorResponse: func(err error) partitions.TierRepairAnswer { return partitions.TierRepairAnswer{Err: err} },
	outcome:       func(resp partitions.TierRepairAnswer) (id.Term, error) { return resp.Term, resp.Err },
	rejectStale:   func(_ *route, resp partitions.TierRepairAnswer) partitions.TierRepairAnswer { return resp },

	requestBytes: 8 + 1 + 4 + 255,
	encodeRequest: func(b []byte, req partitions.TierRepair) []byte {
		return appendBytes(append(appendNumbers(b, int64(req.ID)), byte(req.Action)), req.Bucket)
	},
	decodeRequest: func(r frameReader) (partitions.TierRepair, error) {
		req := partitions.TierRepair{ID: r.u64(), Action: partitions.TierAction(r.u8()), Bucket: string(r.bytes())}
		r.short = r.short || req.Action > partitions.TierKeepLocal
		return req, r.end("repair tier")
	},
	encodeResponse: func(head peerRequest, resp partitions.TierRepairAnswer) []byte {
		b := appendBool(appendNumbers(head.responseFrame(resp.Err, 0), int64(resp.Term)), resp.Done)
		return appendBytes(appendBytes(b, resp.Changes), resp.Problem)
	},
	decodeResponse: func(r *frameReader) (partitions.TierRepairAnswer, error) {
		resp := partitions.TierRepairAnswer{
			Err: r.error(), Term: id.Term(r.u64()), Done: r.bool(), Changes: string(r.bytes()), Problem: string(r.bytes()),
		}
		return resp, r.end("tier repaired")
	},
}

// tierRepairTimeout is how long a repair waits for the next poll, and for the ownership of the bucket. A
// command that was interrupted must not take effect much later.
const tierRepairTimeout = 30 * time.Second

// tierRepair is an operator's request to a leader. Sweeps carry it out, until one changes nothing more.
type tierRepair struct {
	partitions.TierRepair
	began, polled time.Duration
	fresh         bool // the broker's catalog is newer than the request
	done          bool
	changes       []string
	problem       error
}

// pending reports whether there is a repair that has not ended.
func (q *tierRepair) pending() bool { return q != nil && !q.done }

// allows reports whether there is a repair with one of the actions.
func (q *tierRepair) allows(actions ...partitions.TierAction) bool {
	return q.pending() && slices.Contains(actions, q.Action)
}

func (q *tierRepair) adopts() bool {
	return q.allows(partitions.TierAdopt, partitions.TierKeepBucket, partitions.TierKeepLocal)
}

func (q *tierRepair) finish(problem error) {
	if q.pending() {
		q.done, q.problem = true, problem
	}
}

// serveRepair starts a repair, or reports on it.
func (r *tierRunner) serveRepair(req partitions.TierRepair) (resp partitions.TierRepairAnswer) {
	if resp.Err = r.tiering().Leading(); resp.Err != nil {
		return resp
	}
	r.checkDue()
	q, now := r.repair, r.seams.Clock.Now().Elapsed
	switch {
	case r.term == 0:
		resp.Err = fmt.Errorf("%w: the leader does not know yet that the topic is tiered", partitions.ErrNotReady)
		return resp
	case q != nil && q.ID == req.ID:
	case q.pending() && now-q.polled < r.limits.ReadWait:
		resp.Err = fmt.Errorf("%w: another repair is in progress", partitions.ErrNotReady)
		return resp
	default:
		q.finish(errTaskObsolete)
		q = r.startRepair(req, now)
	}
	q.polled, resp.Term, resp.Done = now, r.term, q.done
	problem := q.problem
	if q.Action == partitions.TierClean && problem == nil && len(r.garbage.keys) > 0 {
		_, err := r.mayChangeBucket()
		problem = cmp.Or(r.problems.delete, err)
		resp.Done = q.done && problem != nil
	}
	if resp.Changes = strings.Join(q.changes, "; "); problem != nil {
		resp.Problem = problemText(problem)
	}
	return resp
}

func (r *tierRunner) startRepair(req partitions.TierRepair, now time.Duration) *tierRepair {
	q := &tierRepair{TierRepair: req, began: now, polled: now}
	r.repair = q
	r.confirm(func(_ partitions.TierSettings, err error) {
		if q.fresh = true; err != nil {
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

// dueRepair returns the repair that a task can carry out now, or nil. denied is from mayChangeBucket.
func (r *tierRunner) dueRepair(denied error, now time.Duration) *tierRepair {
	switch q := r.repair; {
	case !q.pending() || !q.fresh:
	case now-q.polled >= tierRepairTimeout:
		r.repair = nil
	case denied == nil || q.Bucket != "":
		return q
	case errors.Is(denied, errNotOwner) || now-q.began >= tierRepairTimeout:
		q.finish(denied)
	}
	return nil
}
