package actors

import (
	"bytes"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/id"
)

// A request for a broker's clients, and its response. The partition is zero. The
// gateway encodes the query and the report.
//
//	64 clients   query bytes
//	             report bytes
const reqClients = 64

var clientsKind = requestKind{
	number: reqClients, shortTimeout: true, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		q := &clientsRequest{query: bytes.Clone(r.bytes())}
		q.done = func(report []byte, err error) { in.respond(in.stateResponse(report, err)) }
		return q, r.end("clients")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.stateResponse(nil, err) },
}

// clientsRequest is like a stateRequest: it needs no replica, and its response is a byte string.
type clientsRequest struct {
	stateRequest
	query []byte
}

func (q *clientsRequest) kindNumber() byte { return reqClients }
func (q *clientsRequest) size() int        { return 4 + len(q.query) }

func (q *clientsRequest) appendTo(b []byte, _ time.Duration) []byte { return appendBytes(b, q.query) }

// readResponse, unlike a stateRequest's, does not take the sender for a partition's leader.
func (q *clientsRequest) readResponse(r *frameReader, _ responseContext) error {
	report, respErr, err := r.stateResponse()
	if err == nil {
		q.respond(bytes.Clone(report), respErr)
	}
	return err
}

// ServeClientReports sets the function that responds to the queries for this broker's clients.
func (r *Router) ServeClientReports(report func(query []byte) ([]byte, error)) {
	r.clientReports.Store(&report)
}

// ClientReport queries the clients of a broker. One that does not serve clients yet sends an empty report.
func (r *Router) ClientReport(node id.Node, query []byte, done func(report []byte, err error)) {
	q := &clientsRequest{stateRequest{done: done}, query}
	if node == r.shared.node {
		r.reportClients(q)
	} else {
		r.shared.peers.to(node).request(id.Partition{}, q)
	}
}

// serveClients responds to another broker's request for this broker's clients.
func (n *Node) serveClients(in inbound, r frameReader) error {
	q, err := clientsKind.decode(in, r)
	if err == nil {
		n.router.reportClients(q.(*clientsRequest))
	}
	return err
}

// reportClients builds the report on the pool, because a large one takes milliseconds.
func (r *Router) reportClients(q *clientsRequest) {
	report := r.clientReports.Load()
	if report == nil {
		q.respond(nil, nil)
		return
	}
	r.shared.seams.Pool.Run(env.WorkPlan, func() {
		defer r.shared.RecoverPanic("client report", q.reject)
		q.respond((*report)(q.query))
	})
}
