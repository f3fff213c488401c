package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request to transfer leadership, and its response:
//
//	20 transfer   replica u64
//	              leads u8 | term u64
const reqTransfer = 20

// TransferLeader asks a partition's leader to transfer leadership to a replica, and reports whether
// that replica already leads. The caller repeats the call until it does. See
// replica.Replica.TransferTo for the errors.
func (r *Router) TransferLeader(p id.Partition, to id.Replica, done func(leads bool, err error)) {
	r.send(p, &transferRequest{to: to, done: func(a transferResponse) { done(a.leads, a.err) }})
}

var transferKind = requestKind{
	number: reqTransfer,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(resp transferResponse) { in.respond(in.transferred(resp)) }
		return &transferRequest{to: id.Replica(r.u64()), done: done}, r.end("transfer")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.transferred(transferResponse{err: err}) },
}

type transferRequest struct {
	redirectable
	request partitions.Request
	to      id.Replica
	done    completion[transferResponse]
}

type transferResponse struct {
	leads bool
	term  id.Term
	err   error
}

func (q *transferRequest) number() partitions.Request    { return q.request }
func (q *transferRequest) renumber(n partitions.Request) { q.request = n }
func (q *transferRequest) reject(err error)              { q.respond(transferResponse{err: err}) }
func (q *transferRequest) kindNumber() byte              { return reqTransfer }
func (q *transferRequest) size() int                     { return 8 }
func (q *transferRequest) until() time.Duration          { return 0 }

func (q *transferRequest) passTo(r *replica.Replica, _ partitions.Moment) {
	leads, err := r.TransferTo(q.to)
	q.respond(transferResponse{leads: leads, term: r.RaftStatus().Term, err: err})
}

func (q *transferRequest) respond(a transferResponse) {
	if !q.routed.redirected(q, a.err) {
		q.done.call(a)
	}
}

func (q *transferRequest) appendTo(b []byte, _ time.Duration) []byte {
	return appendNumbers(b, int64(q.to))
}

func (q peerRequest) transferred(a transferResponse) []byte {
	return appendNumbers(appendBool(q.responseFrame(a.err, 1+8), a.leads), int64(a.term))
}

func (r *frameReader) transferred() (transferResponse, error) {
	return transferResponse{err: r.error(), leads: r.bool(), term: id.Term(r.u64())}, r.end("transferred")
}

func (q *transferRequest) readResponse(r *frameReader, h responseContext) error {
	a, err := r.transferred()
	if err != nil {
		return err
	}
	h.learn(a.term, a.err)
	q.respond(a)
	return nil
}
