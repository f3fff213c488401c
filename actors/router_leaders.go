package actors

import (
	"sync"
	"sync/atomic"

	"troupe/partitions/id"
)

// leaders caches the leader of each partition, as learned from local replicas and from other
// brokers' broadcasts and responses. The highest term wins. It is only a hint: a broker that does
// not lead rejects the request.
type leaders struct {
	mu        sync.Mutex
	routes    map[id.Partition]*route
	scanAbove int           // number of routes above which forget scans for stale ones
	changes   atomic.Uint64 // incremented for each new leader
	edits     atomic.Uint64 // incremented for each change of a route's leader or term, and each dropped route
}

// route holds the routing state of one partition.
//
// Invariant: seen never decreases.
type route struct {
	partition id.Partition
	seen      atomic.Uint64 // the highest known term
	node      id.Node       // the leader in that term, or 0; guarded by leaders.mu
	order     produceOrder
	watches   watchList
}

func newLeaders() *leaders { return &leaders{routes: map[id.Partition]*route{}} }

// route returns a partition's route, and creates it if necessary.
func (l *leaders) route(p id.Partition) *route {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.find(p)
}

func (l *leaders) find(p id.Partition) *route {
	r := l.routes[p]
	if r == nil {
		r = &route{partition: p}
		l.routes[p] = r
	}
	return r
}

// learn records the leader of a partition in a term. node is 0 if the term has no known leader.
func (l *leaders) learn(p id.Partition, term id.Term, node id.Node) {
	l.mu.Lock()
	r := l.find(p)
	before, seen := r.node, id.Term(r.seen.Load())
	switch {
	case term > seen:
		r.seen.Store(uint64(term))
		r.node = node
	case term == seen && node != 0:
		r.node = node
	}
	if r.node != 0 && r.node != before {
		l.changes.Add(1)
	}
	if r.node != before || term > seen {
		l.edits.Add(1)
	}
	l.mu.Unlock()
	if term > seen {
		r.watches.notify()
	}
}

// learnAll records what a broker says that it leads. Term 0 means that it does not.
func (l *leaders) learnAll(all []led, node id.Node) {
	for _, one := range all {
		if one.term == 0 {
			l.forgetLeader(one.partition, node)
		} else {
			l.learn(one.partition, one.term, node)
		}
	}
}

// forgetLeader clears the leader of a partition if it is still node. It is called when that node
// has not behaved as a leader.
func (l *leaders) forgetLeader(p id.Partition, node id.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.routes[p]; r != nil && r.node == node {
		r.node = 0
		l.edits.Add(1)
	}
}

// leader returns a partition's leader and highest term. Each is 0 if it is unknown.
func (l *leaders) leader(p id.Partition) (id.Node, id.Term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.routes[p]; r != nil {
		return r.node, id.Term(r.seen.Load())
	}
	return 0, 0
}

// fewRoutes is the number of routes below which forget does nothing.
const fewRoutes = 64

// forget drops the routes of deleted partitions. It must scan all routes, so it runs only after
// their number has doubled since the last scan.
func (l *leaders) forget(gone func(id.Partition) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.routes) <= max(l.scanAbove, fewRoutes) {
		return
	}
	for p, r := range l.routes { // any order
		if r.order.idle() && gone(p) {
			delete(l.routes, p)
			l.edits.Add(1)
		}
	}
	l.scanAbove = 2 * len(l.routes)
}
