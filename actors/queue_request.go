package actors

import (
	"errors"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
)

// Queue sends a request about a queue to a partition's leader. Calling giveUp ends a wait for
// records; the request may still return some. giveUp may be called at any time, more than once.
//
// A member's acknowledgements are retried for a few seconds while the leader changes. Its
// OpReleaseAll takes effect after those that it has passed to this method before, and ends the waits
// of their requests.
//
// The response's error is one of package queues, one of a produce, catalog.ErrLevel, or
// catalog.ErrInvalidName for an internal topic.
func (r *Router) Queue(p id.Partition, q queues.Request, done func(queues.Answer)) (giveUp func()) {
	call := &queueRequest{req: q, done: done}
	if err := r.checkQueueRequest(p, q.Op); err != nil {
		call.reject(err)
		return func() {}
	}
	if state := r.Catalog(); (len(q.Kept)+len(q.Delays) > 0 || q.Op >= queues.OpListKept) && state.Level < catalog.SafeDefaults {
		call.reject(r.PlannerInput(state).Below("keeping dead records or restoring delays needs", catalog.SafeDefaults))
		return func() {}
	}
	w := &routedRequest{router: r, partition: p}
	member := queueMember{p, q.Queue, q.Holder.Member}
	switch {
	case q.Op == queues.OpReleaseAll:
		r.acks.after(member, func() { w.send(call) })
	case q.Holder.Member != 0 && len(q.Acks) > 0:
		r.acks.add(member, w)
		w.sendAcks(q, r.Now().Elapsed+ackTimeout, func(a queues.Answer) {
			r.acks.remove(member, w)
			done(a)
		})
	default:
		w.send(call)
	}
	return w.endWait
}

func (r *Router) checkQueueRequest(p id.Partition, op queues.Op) error {
	switch {
	case p.Topic < catalog.FirstUserTopic:
		return fmt.Errorf("partition %v belongs to an internal topic: %w", p, catalog.ErrInvalidName)
	case r.Catalog().Cluster == 0:
		return errNotLoaded
	case onlyDescribes(op):
		return nil
	}
	return r.shared.fence.err()
}

var queueKind = requestKind{
	number: reqQueue, parks: true, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		req, err := r.queueRequest(in.now)
		return &queueRequest{req: req, done: func(a queues.Answer) { in.respondExcerpt(&req, a) }}, err
	},
	encodeError: func(head peerRequest, err error) []byte { return head.queued(queues.Answer{Err: err}) },
	collect:     collectQueued,
	writes:      func(q forwarded) bool { return q.(*queueRequest).writes() },
}

// queueRequest is a queues.Request on its way to the partition's leader.
type queueRequest struct {
	redirectable
	req     queues.Request
	request partitions.Request
	done    completion[queues.Answer]
	// acked is the response of a former leader that committed the request's Acks, or nil. The request
	// goes on to the next leader without them.
	acked *queues.Answer
	// awaitsCatalog is set while the partition holds the request until its catalog has the queue.
	awaitsCatalog bool
}

func (q *queueRequest) number() partitions.Request    { return q.request }
func (q *queueRequest) renumber(n partitions.Request) { q.request = n }
func (q *queueRequest) kindNumber() byte              { return reqQueue }
func (q *queueRequest) size() int                     { return queueRequestSize(&q.req) }
func (q *queueRequest) until() time.Duration          { return q.req.Until }
func (q *queueRequest) reject(err error)              { q.respond(queues.Answer{Err: err}) }

func (q *queueRequest) passTo(r *replica.Replica, now partitions.Moment) {
	r.Queues().Handle(q.request, q.req, now)
}

func (q *queueRequest) appendTo(b []byte, now time.Duration) []byte {
	return appendQueueRequest(b, &q.req, now)
}

// writes reports whether the request may have changed the queue.
func (q *queueRequest) writes() bool { return !q.awaitsCatalog && changesQueue(&q.req) }

func onlyDescribes(op queues.Op) bool { return op == queues.OpDescribe || op == queues.OpListKept }

func changesQueue(req *queues.Request) bool {
	return len(req.Acks) > 0 || !onlyDescribes(req.Op) && req.Op != queues.OpAwait
}

func (q *queueRequest) respond(a queues.Answer) {
	if a.Acked && len(q.req.Acks) > 0 && errors.Is(a.Err, partitions.ErrNotLeader) {
		q.acked, q.req.Acks = new(a), nil
	}
	if a.Err != nil && q.routed != nil {
		q.routed.dropAcquire(&q.req)
	}
	if q.routed.redirected(q, a.Err) {
		return
	}
	if q.acked != nil {
		a.Acked, a.AckErrs = true, q.acked.AckErrs
		if a.LockDuration == 0 {
			a.LockDuration = q.acked.LockDuration
		}
	}
	q.done.call(a)
}

// dropAcquire reduces a request that is sent again to its acknowledgements, if its wait has ended. The
// member may have a new session by now, whose locks an OpAcquire of the old one would release.
func (w *routedRequest) dropAcquire(req *queues.Request) {
	if (req.Op == queues.OpAcquire || req.Op == queues.OpAwait) && w.waitEnded() {
		req.Op, req.Until = queues.OpAcknowledge, 0
	}
}

func (q *queueRequest) readResponse(r *frameReader, h responseContext) error {
	a, err := r.queued(len(q.req.Acks))
	if err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	q.respond(q.rejectStale(h.leaders.route(h.partition), a))
	return nil
}

// rejectStale replaces the response to OpDescribe or OpListKept if it comes from an earlier leader than the
// newest known. Any other response reports committed changes, and is valid whichever leader sends
// it.
func (q *queueRequest) rejectStale(r *route, a queues.Answer) queues.Answer {
	if onlyDescribes(q.req.Op) {
		if err := r.stale(a.Term, a.Err); err != nil {
			return queues.Answer{Err: err}
		}
	}
	return a
}

func collectQueued(p *partition, out replica.Outbox) {
	for i := range out.Queued {
		resp := &out.Queued[i]
		if q, ok := p.finish(resp.Request).(*queueRequest); ok {
			q.respond(q.rejectStale(p.route, resp.Answer))
		}
	}
}

// respondQueued sends a response to the requesting broker. If it certainly cannot be delivered, its
// records are returned, so that they neither wait for their locks to expire nor lose an attempt.
func (in inbound) respondQueued(req *queues.Request, a queues.Answer) {
	frame := in.queued(a)
	switch {
	case len(a.Acquired) > 0:
		in.responder.respondOr(in.peerRequest, frame, func(why error) {
			in.router.Queue(in.partition, returnRequest(req, &a), func(queues.Answer) {})
			in.respondQueued(req, queues.Answer{
				Err: why, Term: a.Term, Acked: a.Acked, AckErrs: a.AckErrs, LockDuration: a.LockDuration,
			})
		})
	case len(frame) >= smallReply && changesQueue(req):
		in.responder.respondOr(in.peerRequest, frame, func(why error) {
			in.respond(in.errorFrame(fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why)))
		})
	default:
		in.respond(frame)
	}
}

// returnRequest returns the request that undoes the delivery in a response.
func returnRequest(req *queues.Request, a *queues.Answer) queues.Request {
	acks := make([]queues.Ack, len(a.Acquired))
	for i, acquired := range a.Acquired {
		acks[i] = queues.Ack{Span: acquired.Span, Type: queues.AckReturn, Lock: a.Lock}
	}
	return queues.Request{Op: queues.OpAcknowledge, Queue: req.Queue, Holder: req.Holder, Acks: acks}
}
