package actors

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// incomingRequests tracks the requests from one other broker.
//
// Invariant: a request is accepted only if its number is above all earlier ones of the same
// incarnation. So a frame that arrives twice, or long after its link has ended, has no effect.
type incomingRequests struct {
	mu          sync.Mutex
	incarnation uint64
	last        uint64            // the highest number of that incarnation
	parked      map[uint64]func() // functions that end the wait of a request, by its number
}

// accept reports whether a request is new.
func (q *incomingRequests) accept(one peerRequest) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if one.incarnation < q.incarnation || one.incarnation == q.incarnation && one.number <= q.last {
		return false
	}
	q.incarnation, q.last = one.incarnation, one.number
	return true
}

// park stores the function that ends a request's wait, until unpark is called.
func (q *incomingRequests) park(number uint64, giveUp func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.parked == nil {
		q.parked = map[uint64]func(){}
	}
	q.parked[number] = giveUp
}

func (q *incomingRequests) unpark(number uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.parked, number)
}

// endWait ends the wait of a request. It does nothing if the request no longer waits.
func (q *incomingRequests) endWait(number uint64) {
	q.mu.Lock()
	giveUp := q.parked[number]
	q.mu.Unlock()
	if giveUp != nil {
		giveUp()
	}
}

// endWaits ends all waits, because the responses can no longer be delivered.
func (q *incomingRequests) endWaits() {
	q.mu.Lock()
	var all []func()
	for _, number := range slices.Sorted(maps.Keys(q.parked)) {
		all = append(all, q.parked[number])
	}
	q.mu.Unlock()
	for _, giveUp := range all {
		giveUp()
	}
}

// serve handles a request from another broker. It never forwards the request again.
func (n *Node) serve(from *peer, r frameReader) error {
	head, err := r.requestHead()
	if err != nil || !from.incoming.accept(head) {
		return err
	}
	head.level = n.shared.level()
	kind := requestKinds[head.kindNumber]
	if kind == nil {
		return fmt.Errorf("unknown request kind %d: %w", head.kindNumber, partitions.ErrMalformed)
	}
	in := inbound{peerRequest: head, sender: from.node, responder: from, router: n.router}
	if kind == &stateKind {
		return n.serveState(in, r)
	}
	if kind == &inspectKind {
		return n.serveInspect(in, r)
	}
	if kind == &clientsKind {
		return n.serveClients(in, r)
	}
	if kind == &boundsKind {
		return n.serveBounds(from, in, r)
	}
	a := n.router.find(head.partition)
	if a == nil {
		from.reply(head, head.errorFrame(n.noReplicaError(head.partition)))
		return nil
	}
	in.replica = a.replica
	if kind.parks {
		in.now = n.shared.seams.Clock.Now().Elapsed
	}
	q, err := kind.decode(in, r)
	if err != nil {
		return err
	}
	if a.deleted.Load() && needsLiveTopic(q) { // not errTopicDeleted: the sender may know that it is back
		q.reject(n.noReplicaError(head.partition))
		return nil
	}
	if err := checkForwardedName(n.router.Catalog(), head.partition.Topic, q); err != nil {
		q.reject(err)
		return nil
	}
	number := a.next()
	q.renumber(number)
	if kind.parks { // before submit, because the response may come before submit returns
		from.incoming.park(head.number, func() { _ = a.queue.pushAlways(giveUp{of: number}) })
	}
	a.submit(q)
	return nil
}

// noReplicaError returns the error for a partition without a replica here. It names the leader, if known.
func (n *Node) noReplicaError(p id.Partition) error {
	if leader, term := n.shared.leaders.leader(p); leader != 0 && leader != n.shared.node {
		return fmt.Errorf("broker %v: %w", n.shared.node, &partitions.NotLeaderError{Leader: leader, Term: term})
	}
	return fmt.Errorf("%v is not on broker %v, or has not been created there yet: %w",
		p, n.shared.node, partitions.ErrNotReady)
}

// serveState responds with a snapshot of the newest catalog state known here. That needs no replica
// of the catalog.
func (n *Node) serveState(in inbound, r frameReader) error {
	q, err := stateKind.decode(in, r)
	if err != nil {
		return err
	}
	if state := n.routing.latest.Load(); state == nil || state.Cluster == 0 {
		q.reject(n.noReplicaError(catalog.Partition()))
	} else {
		q.(*stateRequest).respond(state.Snapshot(), nil)
	}
	return nil
}

// respond implements responder.
func (p *peer) respond(head peerRequest, frame []byte) {
	if requestKinds[head.kindNumber].parks {
		p.incoming.unpark(head.number)
	}
	p.reply(head, frame)
}

// respondOr implements responder.
func (p *peer) respondOr(head peerRequest, frame []byte, undelivered func(why error)) {
	p.incoming.unpark(head.number)
	if !p.post(guardedReply{frame, undelivered}) {
		undelivered(p.sendQueueFull())
	}
}

func (p *peer) sendQueueFull() error {
	return fmt.Errorf("the send queue of broker %v is full: %w", p.shared.node, partitions.ErrThrottled)
}

// reply sends a response. If the send queue is full, it replaces a large response with an error.
func (p *peer) reply(q peerRequest, frame []byte) {
	if len(frame) < smallReply {
		p.postAlways(reply{frame})
		return
	}
	var item outgoing = reply{frame}
	if q.kindNumber == reqSegmentChunk {
		item = bulkReply{reply{frame}, q}
	}
	if !p.post(item) {
		p.postAlways(reply{q.errorFrame(p.sendQueueFull())})
	}
}

// smallReply is the size below which a response is always queued. The requesting broker limits how
// many there are.
const smallReply = 4 << 10
