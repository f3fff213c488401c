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

// incomingRequests are the requests that one other broker has sent here.
//
// Invariant: a number is accepted only if it is above all earlier ones of the same start of that broker. So a frame that arrives twice, or long after
// its link has ended, does nothing.
type incomingRequests struct {
	mu          sync.Mutex
	incarnation uint64
	last        uint64            // the highest number of that start
	parked      map[uint64]func() // functions that end the wait of a request, by its number
}

// accept tells whether a request is new.
func (q *incomingRequests) accept(one peerRequest) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if one.incarnation < q.incarnation || one.incarnation == q.incarnation && one.number <= q.last {
		return false
	}
	q.incarnation, q.last = one.incarnation, one.number
	return true
}

// park keeps the function that ends a request's wait until answered is called.
func (q *incomingRequests) park(number uint64, giveUp func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.parked == nil {
		q.parked = map[uint64]func(){}
	}
	q.parked[number] = giveUp
}

func (q *incomingRequests) answered(number uint64) {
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

// endWaits ends all waits, because the answers can no longer arrive.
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

// serve answers a request of another broker. It never forwards the request again.
func (n *Node) serve(from *peer, r frameReader) error {
	head, err := r.question()
	if err != nil || !from.incoming.accept(head) {
		return err
	}
	head.level = n.shared.level()
	kind := requestKinds[head.what]
	if kind == nil {
		return fmt.Errorf("unknown request kind %d: %w", head.what, partitions.ErrMalformed)
	}
	in := inbound{peerRequest: head, sender: from.node, responder: from, router: n.router}
	if kind == &foldKind {
		return n.serveFold(in, r)
	}
	if kind == &inspectKind {
		return n.serveInspect(in, r)
	}
	a := n.router.find(head.partition)
	if a == nil {
		from.reply(head, head.refused(n.elsewhere(head.partition)))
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
	number := a.next()
	q.renumber(number)
	if kind.parks { // before ask, because the response may come before ask returns
		from.incoming.park(head.number, func() { _ = a.queue.pushAlways(giveUp{of: number}) })
	}
	a.ask(q)
	return nil
}

// elsewhere returns the error for a partition without a replica here. It names the leader, if known.
func (n *Node) elsewhere(p id.Partition) error {
	if leader, term := n.shared.leaders.leader(p); leader != 0 && leader != n.shared.node {
		return fmt.Errorf("broker %v: %w", n.shared.node, &partitions.NotLeaderError{Leader: leader, Term: term})
	}
	return fmt.Errorf("%v is not on broker %v, or has not been created there yet: %w",
		p, n.shared.node, partitions.ErrNotReady)
}

// serveFold responds with the catalog's whole state, as far as this broker knows it. That needs no
// replica of the catalog.
func (n *Node) serveFold(in inbound, r frameReader) error {
	q, err := foldKind.decode(in, r)
	if err != nil {
		return err
	}
	if state := n.routing.fold.Load(); state == nil || state.Cluster == 0 {
		q.refuse(n.elsewhere(catalog.Partition()))
	} else {
		q.(*foldRequest).answer(state.Snapshot(), nil)
	}
	return nil
}

// respond implements responder.
func (p *peer) respond(head peerRequest, frame []byte) {
	if requestKinds[head.what].parks {
		p.incoming.answered(head.number)
	}
	p.reply(head, frame)
}

// respondOr implements responder.
func (p *peer) respondOr(head peerRequest, frame []byte, undelivered func(why error)) {
	p.incoming.answered(head.number)
	if !p.post(guardedReply{frame, undelivered}) {
		undelivered(p.sendQueueFull())
	}
}

func (p *peer) sendQueueFull() error {
	return fmt.Errorf("the send queue of broker %v is full: %w", p.shared.node, partitions.ErrThrottled)
}

// reply sends an answer. If too much waits for the link already, it sends an error in place of a large answer.
func (p *peer) reply(q peerRequest, frame []byte) {
	if len(frame) < smallReply {
		p.pass(reply{frame})
		return
	}
	if !p.post(reply{frame}) {
		p.pass(reply{q.refused(p.sendQueueFull())})
	}
}

// smallReply is the size up to which an answer is always sent. The asking broker bounds how many there are.
const smallReply = 4 << 10
