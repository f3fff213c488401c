package actors

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/replica"
)

// A request by key, and its response. Both have the encodings of package keyindex. They need feature level 31, which
// the topic's setting implies.
//
//	66 key read     a request that changes nothing
//	67 key append
const (
	reqKeyRead   = 66
	reqKeyAppend = 67
)

// Keys sends a request to the leader of a partition with an index by key.
func (r *Router) Keys(p id.Partition, req keyindex.Request, done func(keyindex.Response)) {
	q := &keyRequest{req: req, done: done}
	if err := r.shared.fence.err(); err != nil && req.Op == keyindex.OpAppend {
		q.reject(err)
		return
	}
	if r.shared.readmission.rejoining() { // its catalog may still show the era of versions that no longer hold
		q.reject(errRejoining)
		return
	}
	r.send(p, q)
}

var (
	keyReadKind = requestKind{
		number: reqKeyRead, shortTimeout: true, largeResponse: true, decode: decodeKeyRequest, encodeError: keyError,
	}
	keyAppendKind = requestKind{number: reqKeyAppend, writes: always, decode: decodeKeyRequest, encodeError: keyError}
)

func decodeKeyRequest(in inbound, r frameReader) (forwarded, error) {
	q, c := &keyRequest{done: func(resp keyindex.Response) { in.respond(in.keyResponse(resp)) }}, codec.Reader(r.rest)
	if q.req.Code(c); !c.Whole() || q.kindNumber() != in.kindNumber {
		return nil, r.malformed("key request")
	}
	return q, nil
}

func keyError(head peerRequest, err error) []byte {
	return head.keyResponse(keyindex.Response{Err: err})
}

func (q peerRequest) keyResponse(resp keyindex.Response) []byte {
	size := 64
	for i := range resp.Records {
		size += len(resp.Records[i].Key) + len(resp.Records[i].Value) + 32
	}
	c := codec.Writer(q.responseFrame(resp.Err, size))
	resp.Code(c)
	return c.Written()
}

func (r *frameReader) keyResponse() (keyindex.Response, error) {
	resp := keyindex.Response{Err: r.error()}
	c := codec.Reader(r.rest)
	if resp.Code(c); r.short || !c.Whole() {
		return resp, r.malformed("key response")
	}
	return resp, nil
}

type keyRequest struct {
	redirectable
	request partitions.Request
	req     keyindex.Request
	done    completion[keyindex.Response]
}

func (q *keyRequest) number() partitions.Request                 { return q.request }
func (q *keyRequest) renumber(n partitions.Request)              { q.request = n }
func (q *keyRequest) passTo(*replica.Replica, partitions.Moment) {} // see submitKeyRequest
func (q *keyRequest) reject(err error)                           { q.respond(keyindex.Response{Err: err}) }
func (q *keyRequest) size() int                                  { return len(q.req.Key) + len(q.req.Batch) + len(q.req.ID) + 64 }
func (q *keyRequest) until() time.Duration                       { return 0 }

func (q *keyRequest) kindNumber() byte {
	if q.req.Op == keyindex.OpAppend {
		return reqKeyAppend
	}
	return reqKeyRead
}

func (q *keyRequest) appendTo(b []byte, _ time.Duration) []byte {
	c := codec.Writer(b)
	q.req.Code(c)
	return c.Written()
}

func (q *keyRequest) respond(resp keyindex.Response) {
	if !q.routed.redirected(q, resp.Err) {
		q.done.call(resp)
	}
}

// readResponse accepts the response of any term. A leader reports only what a quorum has confirmed or committed.
func (q *keyRequest) readResponse(r *frameReader, h responseContext) error {
	resp, err := r.keyResponse()
	if err == nil {
		h.learn(resp.Term, resp.Err)
		q.respond(resp)
	}
	return err
}

func (p *partition) submitKeyRequest(q *keyRequest) {
	n := q.request // a redirect changes it
	p.keys.Submit(&q.req, n, func(resp keyindex.Response) {
		if p.finish(n) != nil {
			q.respond(resp)
		}
	})
}
