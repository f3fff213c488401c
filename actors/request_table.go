package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// The table of requests between brokers. Each row is declared beside its request. The rows of
// coordinators are added by coordinator_table.go.
//
// It is filled in init because the rows' functions use the table.
func init() {
	for _, kind := range []*requestKind{
		&produceKind,
		&fetchKind,
		offsetsKind.row(),
		deleteKind.row(),
		&describeKind,
		&stateKind,
		&entriesKind,
		&digestKind,
		&linkedProduceKind,
		&restoreKind,
		&transferKind,
		&producersKind,
		&transactionalProduceKind,
		&renamedProduceKind,
		&reusedProduceKind,
		&indexedProduceKind,
		&compactKind,
		&manifestKind,
		&chunkKind,
		&recordDigestKind,
		markKind.row(),
		&queueKind,
		&inspectKind,
		&clientsKind,
		&boundsKind,
		tierRepairKind.row(),
		&keyReadKind,
		&keyAppendKind,
	} {
		addRequestKind(kind)
	}
}

// These variables do not change after init.
var (
	// requestKinds has the rows by request number, and nil for unused numbers.
	requestKinds [256]*requestKind
	// collectingKinds lists the rows that have a collect function, in table order.
	collectingKinds []*requestKind
)

// requestKind is a row of the table: one kind of request that a broker can send to another.
type requestKind struct {
	// number identifies the kind in frames. It never changes once it is released.
	number byte

	// decode parses a request's body. The returned request passes its response to in.respond. The
	// reader is passed by value so that it does not escape to the heap.
	decode func(in inbound, r frameReader) (forwarded, error)
	// encodeError encodes a response that has only an error.
	encodeError func(head peerRequest, err error) []byte
	// collect completes the requests that a replica has responded to in its outbox. It may be nil.
	collect func(p *partition, out replica.Outbox)

	// ordered reports whether a request must take effect in the order in which its client sent it.
	// If it is nil, none must.
	ordered func(forwarded) bool
	// writes reports whether a request may have taken effect although its response was lost. If it
	// is nil, none may.
	writes func(forwarded) bool

	// parks is set if the request may wait at the partition, and the sender can end that wait.
	parks bool
	// shortTimeout is set if the sender waits for Limits.ReadWait instead of Limits.ForwardWait.
	shortTimeout bool
	// largeResponse is set if the timeout restarts while a chunked response arrives.
	largeResponse bool
}

func addRequestKind(kind *requestKind) {
	if requestKinds[kind.number] != nil {
		panic(fmt.Sprintf("actors: request number %d is used twice", kind.number))
	}
	requestKinds[kind.number] = kind
	if kind.collect != nil {
		collectingKinds = append(collectingKinds, kind)
	}
}

// always is an ordered or writes function that is true for every request.
func always(forwarded) bool { return true }

// inOrder reports whether a request must take effect in the order in which its client sent it.
func inOrder(q forwarded) bool {
	ordered := requestKinds[q.kindNumber()].ordered
	return ordered != nil && ordered(q)
}

// lostError returns the error for a request that a replica or another broker had received, and
// whose response will never come. For a write it returns ErrOutcomeUnknown, and includes why only
// as text.
func lostError(q request, why error) error {
	if f, ok := q.(forwarded); ok {
		if writes := requestKinds[f.kindNumber()].writes; writes != nil && writes(f) {
			return fmt.Errorf("%w: %v", partitions.ErrOutcomeUnknown, why)
		}
	}
	return why
}

// errorFrame encodes a response that has only an error. The request's kind must be in the table.
func (q peerRequest) errorFrame(err error) []byte {
	return requestKinds[q.kindNumber].encodeError(q, err)
}

// inbound is the context in which a request from another broker is decoded and responded to.
type inbound struct {
	peerRequest
	// sender is the broker that sent the request.
	sender id.Node
	// replica is the partition's replica on this broker.
	replica id.Replica
	// now is the monotonic time of arrival. It is set only for kinds that park.
	now       time.Duration
	responder responder
	router    *Router
}

// responder sends a response to the broker that sent the request.
type responder interface {
	respond(head peerRequest, frame []byte)
	// respondOr is like respond. If the frame certainly cannot be delivered, it calls undelivered,
	// on any goroutine, which must then send another response.
	respondOr(head peerRequest, frame []byte, undelivered func(why error))
}

func (in inbound) respond(frame []byte) { in.responder.respond(in.peerRequest, frame) }
