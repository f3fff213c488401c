package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request to compact a partition now, and its response:
//
//	22 compact   no body
//	             through u64 | term u64
const reqCompact = 22

// Compact asks a partition's leader to compact all records that min.compaction.lag.ms allows. It
// completes when the compaction point is committed; each replica's Status.Compaction then shows its
// progress. It may be repeated after any error. See replica.Compactor.Request.
func (r *Router) Compact(p id.Partition, done func(partitions.CompactAnswer)) {
	q := &compactRequest{done: done}
	if err := r.shared.fence.err(); err != nil {
		q.reject(err)
	} else {
		r.send(p, q)
	}
}

var compactKind = requestKind{
	number: reqCompact,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(resp partitions.CompactAnswer) { in.respond(in.compacted(resp)) }
		return &compactRequest{done: done}, r.end("compact")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.compacted(partitions.CompactAnswer{Err: err}) },
}

type compactRequest struct {
	redirectable
	request partitions.Request
	done    completion[partitions.CompactAnswer]
}

func (q *compactRequest) number() partitions.Request                { return q.request }
func (q *compactRequest) renumber(n partitions.Request)             { q.request = n }
func (q *compactRequest) reject(err error)                          { q.respond(partitions.CompactAnswer{Err: err}) }
func (q *compactRequest) kindNumber() byte                          { return reqCompact }
func (q *compactRequest) size() int                                 { return 0 }
func (q *compactRequest) until() time.Duration                      { return 0 }
func (q *compactRequest) appendTo(b []byte, _ time.Duration) []byte { return b }

func (q *compactRequest) passTo(r *replica.Replica, _ partitions.Moment) {
	r.Compaction().Request(q.request)
}

func (q *compactRequest) respond(a partitions.CompactAnswer) {
	if !q.routed.redirected(q, a.Err) {
		q.done.call(a)
	}
}

func (q peerRequest) compacted(a partitions.CompactAnswer) []byte {
	return appendNumbers(q.responseFrame(a.Err, 2*8), int64(a.Through), int64(a.Term))
}

func (q *compactRequest) readResponse(r *frameReader, h responseContext) error {
	a := partitions.CompactAnswer{Err: r.error(), Through: id.Offset(r.u64()), Term: id.Term(r.u64())}
	if err := r.end("compacted"); err != nil {
		return err
	}
	h.learn(a.Term, a.Err)
	q.respond(a)
	return nil
}
