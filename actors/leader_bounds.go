package actors

import (
	"bytes"
	"encoding/binary"
	"sync"
	"time"

	"troupe/actors/internal/delta"
	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// A request for the bounds of all partitions that a broker leads, and its response. The request's
// partition is zero. frame_changes.go describes changes and digests.
//
//	65 bounds   digest u64 of the sender's copy of the list
//	            length u32, changes of { partition | log start i64 | high watermark i64 |
//	                                     term u64 | unstable i64 | unreadable i64 }
//
// The list is ordered by partition. With an error, the length is 0.
const (
	reqBounds      = 65
	ledBoundsBytes = partitionBytes + boundsBytes + withheldBytes
)

// ledBounds are the bounds that a partition's leader has published.
type ledBounds struct {
	partition id.Partition
	partitions.Bounds
}

var boundsFormat = delta.Format[ledBounds]{
	Compare: func(a, b ledBounds) int { return comparePartitions(a.partition, b.partition) },
	Append: func(b []byte, l ledBounds) []byte {
		b = appendBounds(appendPartition(b, l.partition), l.LogStart, l.HighWatermark, l.Term)
		return appendNumbers(b, int64(l.Withheld.Unstable), int64(l.Withheld.Unreadable))
	},
}

func encodeBoundsChanges(c delta.Changes[ledBounds]) []byte {
	return appendChanges(make([]byte, 0, changesBytes(c, ledBoundsBytes)), boundsFormat, c)
}

func decodeBoundsChanges(b []byte) (delta.Changes[ledBounds], error) {
	r := &frameReader{rest: b}
	c := readChanges(r, ledBoundsBytes, func() ledBounds {
		l := ledBounds{partition: r.partition()}
		r.bounds(&l.LogStart, &l.HighWatermark, &l.Term)
		l.Withheld = r.withheld()
		return l
	})
	return c, r.end("bounds")
}

var boundsKind = requestKind{
	number: reqBounds, shortTimeout: true, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		q := &boundsRequest{digest: r.u64()}
		q.done = func(changes []byte, err error) { in.respond(in.stateResponse(changes, err)) }
		return q, r.end("bounds")
	},
	encodeError: func(head peerRequest, err error) []byte { return head.stateResponse(nil, err) },
}

// boundsRequest is like a clientsRequest: it needs no replica, and its response is a byte string.
type boundsRequest struct {
	stateRequest
	digest uint64
}

func (q *boundsRequest) kindNumber() byte { return reqBounds }
func (q *boundsRequest) size() int        { return 8 }

func (q *boundsRequest) appendTo(b []byte, _ time.Duration) []byte {
	return binary.LittleEndian.AppendUint64(b, q.digest)
}

func (q *boundsRequest) readResponse(r *frameReader, _ responseContext) error {
	changes, respErr, err := r.stateResponse()
	if err == nil {
		q.respond(bytes.Clone(changes), respErr)
	}
	return err
}

// LeaderBounds returns the bounds that the leaders of all partitions have published. It sends one
// request to each broker, whose response lists only what has changed, and no partition's actor
// takes a turn.
//
// No quorum confirms these bounds, so they are only for monitoring. The result lacks the partitions
// that have no leader, or whose leader did not respond.
func (r *Router) LeaderBounds(done func(map[id.Partition]partitions.Bounds)) {
	var brokers []*peer
	for _, m := range r.members.View().Members() {
		if m.Node != r.shared.node && r.shared.reachable(m.Node) {
			brokers = append(brokers, r.shared.peers.to(m.Node))
		}
	}
	s := &boundsSurvey{router: r, done: done, brokers: brokers, missing: len(brokers) + 1}
	s.responses = make([][]byte, len(brokers))
	for i, p := range brokers {
		q := &boundsRequest{digest: p.lists.bounds.Digest()}
		q.done = func(changes []byte, _ error) { // an error has no changes
			s.responses[i] = changes
			s.countDown()
		}
		p.request(id.Partition{}, q)
	}
	r.shared.seams.Pool.Run(env.WorkPlan, func() {
		defer s.countDown()
		defer r.shared.RecoverPanic("bounds", func(error) {})
		s.own = r.ledBounds()
	})
}

// boundsSurvey is a call of LeaderBounds in progress. Each response, and own, is written before its
// countDown, and read after the last one.
type boundsSurvey struct {
	router    *Router
	done      func(map[id.Partition]partitions.Bounds)
	brokers   []*peer
	responses [][]byte // by index in brokers
	own       []ledBounds

	mu      sync.Mutex
	missing int
}

// countDown completes the survey after its last part, on the pool because that visits every
// partition.
func (s *boundsSurvey) countDown() {
	s.mu.Lock()
	s.missing--
	last := s.missing == 0
	s.mu.Unlock()
	if !last {
		return
	}
	s.router.shared.seams.Pool.Run(env.WorkPlan, func() {
		var all map[id.Partition]partitions.Bounds
		defer func() { s.router.shared.safely(func() { s.done(all) }) }()
		defer s.router.shared.RecoverPanic("bounds", func(error) {})
		all = s.merge()
	})
}

// merge combines the lists. It leaves out the bounds of a leader that is known to have a successor.
func (s *boundsSurvey) merge() map[id.Partition]partitions.Bounds {
	_, count := s.router.Catalog().Count()
	all := make(map[id.Partition]partitions.Bounds, count)
	add := func(list []ledBounds) {
		for _, l := range list {
			if _, seen := s.router.shared.leaders.leader(l.partition); l.Term >= max(seen, all[l.partition].Term) {
				all[l.partition] = l.Bounds
			}
		}
	}
	add(s.own)
	for i, p := range s.brokers {
		if changes, err := decodeBoundsChanges(s.responses[i]); err == nil {
			list, _ := p.lists.bounds.Receive(boundsFormat, changes) // empty if a concurrent call was faster
			add(list.Items)
		}
	}
	return all
}

// ledBounds returns the published bounds of the partitions that this broker leads, in order.
func (r *Router) ledBounds() (all []ledBounds) {
	for _, a := range r.routing.published.Load().addresses() {
		if !a.leading() {
			continue
		}
		a.route.watches.mu.Lock()
		served := a.served
		a.route.watches.mu.Unlock()
		if served.ok {
			all = append(all, ledBounds{a.partition, served.Bounds})
		}
	}
	return all
}

// serveBounds responds to another broker's request for the bounds, on the pool.
func (n *Node) serveBounds(from *peer, in inbound, r frameReader) error {
	decoded, err := boundsKind.decode(in, r)
	if err != nil {
		return err
	}
	q := decoded.(*boundsRequest)
	n.shared.seams.Pool.Run(env.WorkPlan, func() {
		defer n.shared.RecoverPanic("bounds", q.reject)
		list := boundsFormat.Next(delta.List[ledBounds]{}, n.router.ledBounds())
		q.respond(encodeBoundsChanges(from.lists.ownBounds.SendSince(boundsFormat, q.digest, list)), nil)
	})
	return nil
}
