package remote

import (
	"sync"
	"sync/atomic"

	"troupe/partitions/id"
)

// receiver calls Reachable and Crashed, and decides which frames are delivered. Each connection calls
// Receive on its own goroutine, so that parsing is not limited to one core.
//
// Invariants: only the frames of each node's newest connection of each kind are delivered. Events are
// handled one at a time, in order, and never during a delivery. A frame is delivered after all events
// that were posted before it.
type receiver struct {
	link *Link

	// Events are posted under locks that the callbacks may take, so they are queued.
	mu      sync.Mutex
	events  []func()
	pending atomic.Bool // events is not empty

	gate   sync.RWMutex // held for reading during a delivery; guards the fields below
	newest map[id.Node]*inbound
	bulk   map[id.Node]*inbound    // the newest bulk connections
	up     map[id.Node]bool        // as last passed to Reachable
	closed map[id.Node]bool        // its port has refused a connection, and it has not connected since
	turns  map[id.Node]*sync.Mutex // held during Receive
	ended  bool                    // no more events are handled
}

func newReceiver(l *Link) *receiver {
	return &receiver{
		link: l, newest: map[id.Node]*inbound{}, bulk: map[id.Node]*inbound{},
		up: map[id.Node]bool{}, closed: map[id.Node]bool{}, turns: map[id.Node]*sync.Mutex{},
	}
}

// post queues an event, which runs with the gate locked.
func (r *receiver) post(event func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
	if !r.pending.Swap(true) {
		go r.handleEvents()
	}
}

func (r *receiver) handleEvents() {
	r.gate.Lock()
	defer r.gate.Unlock()
	r.mu.Lock()
	events := r.events
	r.events = nil
	r.pending.Store(false)
	r.mu.Unlock()
	for _, event := range events {
		if !r.ended {
			event()
		}
	}
}

// end handles the events that were posted, and no later ones.
func (r *receiver) end() {
	r.post(func() { r.ended = true })
	r.handleEvents()
}

// deliver passes a frame to Receive, unless a newer connection from its node has arrived.
func (r *receiver) deliver(in *inbound, frame []byte) {
	if r.pending.Load() {
		r.handleEvents()
	}
	r.gate.RLock()
	defer r.gate.RUnlock()
	if !in.current {
		return
	}
	in.turn.Lock()
	defer in.turn.Unlock()
	r.safely(func() { r.link.options.Receive(in.peer.Node, frame) })
}

// arrive replaces a node's connection. An older instance of the node may have finished its handshake
// first and still arrive last.
func (r *receiver) arrive(in *inbound) {
	node := in.peer.Node
	delete(r.closed, node)
	main, bulk := r.newest[node], r.bulk[node]
	if in.before(main) || in.bulk && in.before(bulk) {
		in.abort()
		return
	}
	if r.turns[node] == nil {
		r.turns[node] = new(sync.Mutex)
	}
	in.current, in.turn = true, r.turns[node]
	if bulk != nil && (in.bulk || bulk.before(in)) {
		bulk.supersede()
		delete(r.bulk, node)
	}
	if in.bulk {
		r.bulk[node] = in
		return
	}
	r.newest[node] = in
	if main != nil {
		main.supersede()
		r.lost(node)
	}
}

// before reports whether other exists, and comes from a later instance of the node.
func (in *inbound) before(other *inbound) bool {
	return other != nil && in.peer.Incarnation < other.peer.Incarnation
}

func (in *inbound) supersede() {
	in.current = false
	in.abort()
}

// depart forgets a connection that has ended.
func (r *receiver) depart(in *inbound) {
	switch node := in.peer.Node; in {
	case r.bulk[node]:
		delete(r.bulk, node)
	case r.newest[node]:
		delete(r.newest, node)
		r.lost(node)
		r.reportCrash(node)
	}
}

// reached reports that this broker's own link to a node has come up or gone down.
func (r *receiver) reached(node id.Node, up bool) {
	r.up[node] = up
	r.safely(func() { r.link.options.Reachable(node, up) })
	if up {
		delete(r.closed, node)
	}
}

// lost reports that frames from a node, including responses, may be lost although this broker's own
// link to it is up. It reports that link as down and up again.
func (r *receiver) lost(node id.Node) {
	if r.up[node] {
		r.safely(func() { r.link.options.Reachable(node, false) })
		r.safely(func() { r.link.options.Reachable(node, true) })
	}
}

// safely runs a callback and recovers from a panic, which must not cost other peers' frames.
func (r *receiver) safely(call func()) {
	defer func() {
		if p := recover(); p != nil {
			r.link.log.Error("panic while handling a peer message",
				"panic", p, "next", "report this as a bug and include the log")
		}
	}()
	call()
}
