package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/replica"
)

// A request to a coordinator, and its response. Each kind of coordinator has its own request number
// and encodes its own messages:
//
//	request    length u32, the encoded request
//	response   length u32, the encoded response; empty if the request did not reach the partition

// coordinatorRequest is a request to a coordinator of any kind.
type coordinatorRequest interface {
	forwarded
	// topic returns the row of the coordinator that the request is for.
	topic() *coordinatorTopic
	// reads reports whether a quorum must confirm leadership first.
	reads() bool
}

// coordinatorCall implements coordinatorRequest for a coordinatorKind.
type coordinatorCall[Q coordinatorMessage[A], A coordinatorResponse] struct {
	redirectable
	kind    *coordinatorKind[Q, A]
	req     Q
	request partitions.Request
	// deadline is the monotonic time until which the coordinator may park the request.
	deadline time.Duration
	// encoded caches the encoding of req.
	encoded []byte
	done    completion[A]
}

// requestRow returns the coordinator's row for the table of requests.
func (k *coordinatorKind[Q, A]) requestRow() *requestKind {
	return &requestKind{
		number: k.number, parks: true,
		decode:      k.decode,
		encodeError: func(head peerRequest, err error) []byte { return encodeCoordinated(head, nil, err) },
		ordered:     func(q forwarded) bool { return k.ordered(q.(*coordinatorCall[Q, A]).req) },
		writes:      func(q forwarded) bool { return k.writes(q.(*coordinatorCall[Q, A]).req) },
	}
}

func (k *coordinatorKind[Q, A]) decode(in inbound, r frameReader) (forwarded, error) {
	req, err := k.decodeRequest(r.bytes())
	if err != nil {
		return nil, err
	}
	done := func(resp A) { in.respond(encodeCoordinated(in.peerRequest, k.encodeResponse(resp), resp.Refused())) }
	return &coordinatorCall[Q, A]{kind: k, req: req, done: done}, r.end("coordinate")
}

func encodeCoordinated(head peerRequest, resp []byte, err error) []byte {
	return appendBytes(head.responseFrame(err, 4+len(resp)), resp)
}

func (q *coordinatorCall[Q, A]) number() partitions.Request                 { return q.request }
func (q *coordinatorCall[Q, A]) renumber(n partitions.Request)              { q.request = n }
func (q *coordinatorCall[Q, A]) passTo(*replica.Replica, partitions.Moment) {}
func (q *coordinatorCall[Q, A]) kindNumber() byte                           { return q.kind.number }
func (q *coordinatorCall[Q, A]) until() time.Duration                       { return q.deadline }
func (q *coordinatorCall[Q, A]) size() int                                  { return 4 + len(q.encode()) }
func (q *coordinatorCall[Q, A]) reject(err error)                           { q.respond(q.req.Refuse(err)) }
func (q *coordinatorCall[Q, A]) topic() *coordinatorTopic                   { return &q.kind.coordinatorTopic }
func (q *coordinatorCall[Q, A]) reads() bool                                { return q.kind.reads(q.req) }

func (q *coordinatorCall[Q, A]) encode() []byte {
	if q.encoded == nil {
		q.encoded = q.kind.encodeRequest(q.req)
	}
	return q.encoded
}

func (q *coordinatorCall[Q, A]) appendTo(b []byte, _ time.Duration) []byte {
	return appendBytes(b, q.encode())
}

func (q *coordinatorCall[Q, A]) readResponse(r *frameReader, h responseContext) error {
	respErr, body := r.error(), r.bytes()
	if err := r.end("coordinated"); err != nil {
		return err
	}
	h.learn(0, respErr)
	if len(body) == 0 && respErr != nil {
		q.reject(respErr)
		return nil
	}
	resp, err := q.kind.decodeResponse(q.req, body, respErr)
	if err == nil {
		q.respond(resp)
	}
	return err
}

func (q *coordinatorCall[Q, A]) respond(resp A) {
	if !q.routed.redirected(q, resp.Refused()) {
		q.done.call(resp)
	}
}
