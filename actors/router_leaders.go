package actors

import (
	"sync"
	"sync/atomic"

	"troupe/partitions/id"
)

// leaders knows which broker leads each partition, as told by local replicas, by other brokers and by their answers. The highest term counts. This is
// only a hint: a broker that is asked and does not lead says so.
type leaders struct {
	mu     sync.Mutex
	routes map[id.Partition]*route
	most   int           // number of routes from which forget looks for outdated ones
	news   atomic.Uint64 // rises with each new leader
}

// route holds where requests for one partition go.
//
// Invariant: seen never falls.
type route struct {
	partition id.Partition
	seen      atomic.Uint64 // the highest term heard of
	node      id.Node       // the leader in that term; 0: unknown; leaders.mu guards it
	order     produceOrder
	watches   watchList
}

func newLeaders() *leaders { return &leaders{routes: map[id.Partition]*route{}} }

// route returns the one route of a partition.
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

// learn notes the leader of a partition in a term; 0: the term has no known leader.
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
		l.news.Add(1)
	}
	l.mu.Unlock()
	if term > seen {
		r.watches.notify()
	}
}

// doubt forgets the leader of a partition, if it is still this node. It is called when the node did not answer as a leader does.
func (l *leaders) doubt(p id.Partition, node id.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.routes[p]; r != nil && r.node == node {
		r.node = 0
	}
}

// leader returns the known leader of a partition, and the highest term heard of; 0 for what is unknown.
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

// forget drops the routes of deleted partitions. It has to look at all routes, so it does so only after their number has doubled since the last time.
func (l *leaders) forget(gone func(id.Partition) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.routes) <= max(l.most, fewRoutes) {
		return
	}
	for p, r := range l.routes { // any order
		if r.order.idle() && gone(p) {
			delete(l.routes, p)
		}
	}
	l.most = 2 * len(l.routes)
}
