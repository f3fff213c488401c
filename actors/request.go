package actors

import (
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// request is one request to a partition. Only the first response or error reaches its completion.
// So a partition that ends can reject all its requests without knowing which are already complete.
type request interface {
	// number identifies the request among those of its partition.
	number() partitions.Request
	// passTo passes the request to a serving replica. The response comes through the replica's
	// Outbox.
	passTo(r *replica.Replica, now partitions.Moment)
	// reject completes the request with an error.
	reject(err error)
}

// redirectable is part of every request that may go to another broker.
type redirectable struct {
	// routed may redirect the request instead of completing it. It is nil if redirects are not
	// allowed.
	routed *routedRequest
}

func (t *redirectable) attach(w *routedRequest) { t.routed = w }

type produceRequest struct {
	partitions.Produce
	redirectable
	taken time.Duration // when a replica accepted it, as Moment.Elapsed, or 0
	done  completion[partitions.ProduceAnswer]
}

func (q *produceRequest) number() partitions.Request { return q.Request }

func (q *produceRequest) renumber(n partitions.Request) { q.Request = n }

func (q *produceRequest) passTo(r *replica.Replica, now partitions.Moment) {
	q.taken = now.Elapsed
	r.Produce(q.Produce, now)
}

func (q *produceRequest) respond(a partitions.ProduceAnswer) {
	if q.routed.redirected(q, a.Err) {
		return
	}
	a.Taken = q.taken
	q.done.call(a)
}

func (q *produceRequest) reject(err error) {
	q.respond(partitions.ProduceAnswer{Request: q.Request, Err: err, Base: -1, AppendTime: -1})
}

type fetchRequest struct {
	partitions.Fetch
	redirectable
	done completion[partitions.FetchAnswer]
	// reading is set while the pool reads for this fetch. It can then no longer be canceled.
	reading bool
}

func (q *fetchRequest) number() partitions.Request { return q.Request }

func (q *fetchRequest) renumber(n partitions.Request) { q.Request = n }

func (q *fetchRequest) passTo(r *replica.Replica, now partitions.Moment) {
	r.Reads().Fetch(q.Fetch, now.Elapsed)
}

func (q *fetchRequest) respond(a partitions.FetchAnswer) {
	if q.routed.redirected(q, a.Err) {
		return
	}
	q.done.call(a)
}

func (q *fetchRequest) reject(err error) {
	q.respond(partitions.FetchAnswer{Request: q.Request, Err: err})
}

// describeRequest asks for a partition's status. The partition's actor responds in every phase.
type describeRequest struct {
	redirectable
	request   partitions.Request
	partition id.Partition
	replica   id.Replica // the requested replica, or 0 for any
	inspect   bool       // see reqInspect
	done      completion[partitions.Status]
}

func (q *describeRequest) number() partitions.Request { return q.request }

func (q *describeRequest) renumber(n partitions.Request) { q.request = n }

func (q *describeRequest) passTo(r *replica.Replica, _ partitions.Moment) { q.respond(r.Describe()) }

func (q *describeRequest) respond(s partitions.Status) {
	q.done.call(s)
}

func (q *describeRequest) reject(err error) {
	if q.routed.redirected(q, err) {
		return
	}
	q.respond(partitions.Status{
		Partition: q.partition, Replica: q.replica, Role: partitions.RoleStopped, LogStart: -1, HighWatermark: -1, Problem: q.problemText(err),
	})
}

// problemText formats an error for display beside the partition's name.
func (q *describeRequest) problemText(err error) string {
	text := strings.TrimPrefix(err.Error(), q.partition.String()+": ")
	return strings.TrimSuffix(text, ": "+partitions.ErrNotReady.Error())
}

// stateRequest asks another broker for a snapshot of the catalog.
type stateRequest struct {
	redirectable
	done resultCompletion[[]byte]
}

func (q *stateRequest) number() partitions.Request { return 0 }

func (q *stateRequest) renumber(partitions.Request) {}

func (q *stateRequest) passTo(*replica.Replica, partitions.Moment) {}

func (q *stateRequest) respond(snapshot []byte, err error) {
	if q.routed.redirected(q, err) {
		return
	}
	q.done.call(snapshot, err)
}

func (q *stateRequest) reject(err error) { q.respond(nil, err) }

// giveUp ends the wait of a fetch, or of a request to a coordinator. It has no completion of its own.
type giveUp struct{ of partitions.Request }

func (g giveUp) number() partitions.Request { return g.of }

func (g giveUp) passTo(*replica.Replica, partitions.Moment) {}

func (g giveUp) reject(error) {}

// completion is a request's callback. Only the first call counts, so a stopping actor can reject
// all its requests without knowing which are already complete.
type completion[A any] func(A)

func (c *completion[A]) call(resp A) {
	if done := *c; done != nil {
		*c = nil
		done(resp)
	}
}

// resultCompletion is a completion that receives a result or an error.
type resultCompletion[R any] func(R, error)

func (c *resultCompletion[R]) call(result R, err error) {
	if done := *c; done != nil {
		*c = nil
		done(result, err)
	}
}
