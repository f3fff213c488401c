package actors

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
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
	q, err := r.question()
	if err != nil || !from.incoming.accept(q) {
		return err
	}
	q.level = n.shared.level()
	a := n.router.find(q.partition)
	if q.what == askFold {
		from.reply(q, n.fold(q))
		return r.end("fold")
	}
	if a == nil {
		from.reply(q, q.refused(n.elsewhere(q.partition)))
		return nil
	}
	switch q.what {
	case askProduce, askLinkedProduce, askRestore:
		p, err := r.produce(q.what)
		if err != nil {
			return err
		}
		p.Request = a.next()
		p.Link.Stream.Node, p.Link.Stream.Incarnation = from.node, q.incarnation
		a.ask(&produceRequest{Produce: p, done: func(a partitions.ProduceAnswer) { from.reply(q, q.produced(a)) }})
	case askFetch:
		return n.serveFetch(from, q, a, r)
	case askOffsets:
		l, err := r.listOffsets()
		if err != nil {
			return err
		}
		l.Request = a.next()
		a.ask(&offsetsRequest{ListOffsets: l, done: func(a partitions.OffsetAnswer) { from.reply(q, q.listed(a)) }})
	case askDelete:
		d, err := r.deleteRecords()
		if err != nil {
			return err
		}
		d.Request = a.next()
		a.ask(&deleteRequest{DeleteRecords: d, done: func(a partitions.DeleteAnswer) { from.reply(q, q.deleted(a)) }})
	case askDescribe:
		a.ask(&describeRequest{request: a.next(), partition: a.partition, replica: a.replica, done: func(s partitions.Status) { from.reply(q, q.described(s)) }})
	case askEntries:
		lo, hi, err := r.wanted()
		if err != nil {
			return err
		}
		a.ask(&entriesRequest{lo: lo, hi: hi, done: func(entries []partitions.Entry, err error) { from.reply(q, q.supplied(entries, err)) }})
	case askDigest:
		return serveDigest(from, q, a, r)
	case askCoordinate:
		return n.serveGroup(from, q, a, r)
	case askTransfer:
		return serveTransfer(from, q, a, r)
	case askCompact:
		return serveCompact(from, q, a, r)
	case askManifest, askSegmentChunk, askRecordDigest:
		return serveCompacted(from, q, a, r)
	case askProducers:
		return serveProducers(from, q, a, r)
	default:
		return fmt.Errorf("unknown request kind %d: %w", q.what, partitions.ErrMalformed)
	}
	return nil
}

func serveDigest(from *peer, q peerRequest, a *address, r frameReader) error {
	d, err := r.digest()
	if err != nil {
		return err
	}
	d.done = func(d partitions.Digest) { from.reply(q, q.digested(d)) }
	d.told = a.next()
	a.ask(d)
	return nil
}

func (n *Node) serveFetch(from *peer, q peerRequest, a *address, r frameReader) error {
	f, err := r.fetch(n.shared.seams.Clock.Now().Elapsed)
	if err != nil {
		return err
	}
	f.Request = a.next()
	// This comes first, because the answer may come before ask returns.
	from.incoming.park(q.number, func() { _ = a.queue.pushAlways(giveUp{of: f.Request}) })
	a.ask(&fetchRequest{Fetch: f, done: func(answer partitions.FetchAnswer) {
		from.incoming.answered(q.number)
		from.reply(q, q.fetched(answer))
	}})
	return nil
}

func (n *Node) serveGroup(from *peer, q peerRequest, a *address, r frameReader) error {
	g, err := r.coordinate()
	if err != nil {
		return err
	}
	g.request = a.next()
	g.done = func(answer groups.Answer) {
		from.incoming.answered(q.number)
		from.reply(q, q.coordinated(answer, answer.Refused()))
	}
	from.incoming.park(q.number, func() { _ = a.queue.pushAlways(giveUp{of: g.request}) })
	a.ask(g)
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

// fold returns the catalog's whole state, as far as this broker knows it.
func (n *Node) fold(q peerRequest) []byte {
	state := n.routing.fold.Load()
	if state == nil || state.Cluster == 0 {
		return q.folded(nil, n.elsewhere(catalog.Partition()))
	}
	return q.folded(state.Snapshot(), nil)
}

// refused encodes an answer that has only an error.
func (q peerRequest) refused(err error) []byte {
	switch q.what {
	case askProduce, askLinkedProduce, askRestore:
		return q.produced(partitions.ProduceAnswer{Err: err, Base: -1, AppendTime: -1})
	case askFetch:
		return q.fetched(partitions.FetchAnswer{Err: err})
	case askOffsets:
		return q.listed(partitions.OffsetAnswer{Err: err, Time: -1})
	case askDelete:
		return q.deleted(partitions.DeleteAnswer{Err: err})
	case askDescribe:
		return q.undescribed(err)
	case askEntries:
		return q.supplied(nil, err)
	case askDigest:
		return q.digested(partitions.Digest{Err: err, Offset: -1})
	case askCoordinate:
		return q.coordinated(nil, err)
	case askTransfer:
		return q.transferred(transferAnswer{err: err})
	case askCompact:
		return q.compacted(partitions.CompactAnswer{Err: err})
	case askManifest, askSegmentChunk, askRecordDigest:
		return q.answerFrame(err, 0)
	case askProducers:
		return q.activeProducers(nil, err)
	}
	return q.folded(nil, err)
}

// reply sends an answer. If too much waits for the link already, it sends an error in place of a large answer.
func (p *peer) reply(q peerRequest, frame []byte) {
	if len(frame) < smallReply {
		p.pass(reply{frame})
		return
	}
	if !p.post(reply{frame}) {
		p.pass(reply{q.refused(fmt.Errorf("the send queue of broker %v is full: %w",
			p.shared.node, partitions.ErrThrottled))})
	}
}

// smallReply is the size up to which an answer is always sent. The asking broker bounds how many there are.
const smallReply = 4 << 10
