package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// callKind describes a request Q that a partition's leader passes to its replica, and that does not
// park. A is the response. delete_request.go is a complete example.
type callKind[Q, A any] struct {
	// requestKind is the kind's row, without decode and encodeError, which row adds.
	requestKind

	// requestNumber returns the field that identifies a request within its partition.
	requestNumber func(req *Q) *partitions.Request
	// passTo passes a request to the replica. The response comes back through collect.
	passTo func(r *replica.Replica, req Q, now partitions.Moment)
	// errorResponse returns a response that has only an error.
	errorResponse func(err error) A
	// outcome returns the term of the leader that responded, or 0, and the response's error.
	outcome func(resp A) (id.Term, error)
	// rejectStale replaces a response that may be outdated because a newer leader is known.
	rejectStale func(r *route, resp A) A

	// requestBytes is the max size of an encoded request.
	requestBytes   int
	encodeRequest  func(b []byte, req Q) []byte
	decodeRequest  func(r frameReader) (Q, error)
	encodeResponse func(head peerRequest, resp A) []byte
	decodeResponse func(r *frameReader) (A, error)
}

// row returns the kind's row for the table of requests.
func (k *callKind[Q, A]) row() *requestKind {
	row := k.requestKind
	row.decode = func(in inbound, r frameReader) (forwarded, error) {
		req, err := k.decodeRequest(r)
		return k.newCall(req, func(resp A) { in.respond(k.encodeResponse(in.peerRequest, resp)) }), err
	}
	row.encodeError = func(head peerRequest, err error) []byte { return k.encodeResponse(head, k.errorResponse(err)) }
	return &row
}

func (k *callKind[Q, A]) newCall(req Q, done func(A)) *replicaCall[Q, A] {
	return &replicaCall[Q, A]{kind: k, req: req, done: done}
}

// replicaCall implements forwarded for a callKind.
type replicaCall[Q, A any] struct {
	redirectable
	kind *callKind[Q, A]
	req  Q
	done completion[A]
}

func (q *replicaCall[Q, A]) number() partitions.Request    { return *q.kind.requestNumber(&q.req) }
func (q *replicaCall[Q, A]) renumber(n partitions.Request) { *q.kind.requestNumber(&q.req) = n }
func (q *replicaCall[Q, A]) kindNumber() byte              { return q.kind.number }
func (q *replicaCall[Q, A]) size() int                     { return q.kind.requestBytes }
func (q *replicaCall[Q, A]) until() time.Duration          { return 0 }
func (q *replicaCall[Q, A]) reject(err error)              { q.respond(q.kind.errorResponse(err)) }

func (q *replicaCall[Q, A]) passTo(r *replica.Replica, now partitions.Moment) {
	q.kind.passTo(r, q.req, now)
}

func (q *replicaCall[Q, A]) appendTo(b []byte, _ time.Duration) []byte {
	return q.kind.encodeRequest(b, q.req)
}

func (q *replicaCall[Q, A]) respond(resp A) {
	if _, err := q.kind.outcome(resp); !q.routed.redirected(q, err) {
		q.done.call(resp)
	}
}

func (q *replicaCall[Q, A]) readResponse(r *frameReader, h responseContext) error {
	resp, err := q.kind.decodeResponse(r)
	if err != nil {
		return err
	}
	h.learn(q.kind.outcome(resp))
	q.respond(q.kind.rejectStale(h.leaders.route(h.partition), resp))
	return nil
}
