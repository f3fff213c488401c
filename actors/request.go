package actors

import (
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// request is one request to a partition. Its completion is called with the first answer or refusal, and later ones are dropped. So a partition that
// ends can refuse every request it has, without knowing which of them were answered.
type request interface {
	// number identifies the request among those of its partition.
	number() partitions.Request
	// hand gives the request to a replica that serves. The answer comes through the replica's Outbox.
	hand(r *partitions.Replica, now partitions.Moment)
	// refuse completes the request with an error.
	refuse(err error)
}

// redirectable is part of every request that may go to another broker.
type redirectable struct {
	// routed may send the request elsewhere instead of completing it; nil: it may not.
	routed *routedRequest
}

func (t *redirectable) attach(w *routedRequest) { t.routed = w }

type produceRequest struct {
	partitions.Produce
	redirectable
	taken time.Duration // when a replica took it, as Moment.Elapsed; 0: none has
	done  completion[partitions.ProduceAnswer]
}

func (q *produceRequest) number() partitions.Request { return q.Request }

func (q *produceRequest) renumber(n partitions.Request) { q.Request = n }

func (q *produceRequest) hand(r *partitions.Replica, now partitions.Moment) {
	q.taken = now.Elapsed
	r.Produce(q.Produce, now)
}

// unlink prepares the request for a broker that may not know partitions.Link. It returns false if
// nothing else keeps the batch from overtaking its predecessor, which must then be answered first.
func (q *produceRequest) unlink() bool {
	if q.Link.After != 0 {
		if h, err := batch.ParseHeader(q.Batch); err != nil || !h.Idempotent() {
			return false
		}
	}
	q.Link = partitions.Link{}
	return true
}

func (q *produceRequest) answer(a partitions.ProduceAnswer) {
	if q.routed.redirected(q, a.Err) {
		return
	}
	a.Taken = q.taken
	q.done.call(a)
}

func (q *produceRequest) refuse(err error) {
	q.answer(partitions.ProduceAnswer{Request: q.Request, Err: err, Base: -1, AppendTime: -1})
}

type fetchRequest struct {
	partitions.Fetch
	redirectable
	done completion[partitions.FetchAnswer]
	// reading is set while the pool reads for this fetch: then its wait can no longer be ended.
	reading bool
}

func (q *fetchRequest) number() partitions.Request { return q.Request }

func (q *fetchRequest) renumber(n partitions.Request) { q.Request = n }

func (q *fetchRequest) hand(r *partitions.Replica, now partitions.Moment) {
	r.Fetch(q.Fetch, now.Elapsed)
}

func (q *fetchRequest) answer(a partitions.FetchAnswer) {
	if q.routed.redirected(q, a.Err) {
		return
	}
	q.done.call(a)
}

func (q *fetchRequest) refuse(err error) {
	q.answer(partitions.FetchAnswer{Request: q.Request, Err: err})
}

// describeRequest asks for a partition's state. The partition's actor answers it in every phase.
type describeRequest struct {
	redirectable
	request   partitions.Request
	partition id.Partition
	replica   id.Replica // that was asked for; 0: any
	inspect   bool       // see askInspect
	done      completion[partitions.Status]
}

func (q *describeRequest) number() partitions.Request { return q.request }

func (q *describeRequest) renumber(n partitions.Request) { q.request = n }

func (q *describeRequest) hand(r *partitions.Replica, _ partitions.Moment) { q.answer(r.Describe()) }

func (q *describeRequest) answer(s partitions.Status) {
	q.done.call(s)
}

func (q *describeRequest) refuse(err error) {
	if q.routed.redirected(q, err) {
		return
	}
	q.answer(partitions.Status{
		Partition: q.partition, Replica: q.replica, Role: partitions.RoleStopped, LogStart: -1, HighWatermark: -1, Problem: q.spoken(err),
	})
}

// spoken returns an error as text for people, who see the partition's name beside it.
func (q *describeRequest) spoken(err error) string {
	text := strings.TrimPrefix(err.Error(), q.partition.String()+": ")
	return strings.TrimSuffix(text, ": "+partitions.ErrNotReady.Error())
}

// foldRequest asks another broker for the catalog's whole state.
type foldRequest struct {
	redirectable
	done resultCompletion[[]byte]
}

func (q *foldRequest) number() partitions.Request { return 0 }

func (q *foldRequest) renumber(partitions.Request) {}

func (q *foldRequest) hand(*partitions.Replica, partitions.Moment) {}

func (q *foldRequest) answer(snapshot []byte, err error) {
	if q.routed.redirected(q, err) {
		return
	}
	q.done.call(snapshot, err)
}

func (q *foldRequest) refuse(err error) { q.answer(nil, err) }

// giveUp ends the wait of a fetch, or of a request to a coordinator. It has no completion of its own.
type giveUp struct{ of partitions.Request }

func (g giveUp) number() partitions.Request { return g.of }

func (g giveUp) hand(*partitions.Replica, partitions.Moment) {}

func (g giveUp) refuse(error) {}
