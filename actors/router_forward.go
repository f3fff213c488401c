package actors

import (
	"errors"
	"fmt"
	"sync"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// maxRedirects limits how often a request is sent to another broker after a not-leader response.
const maxRedirects = 2

// routedRequest sends a request to the leader of its partition, here or on another broker. A
// not-leader response means that the request had no effect, so it is sent to the next candidate.
type routedRequest struct {
	router    *Router
	partition id.Partition
	guard     guard
	redirects int
	target    id.Node    // the broker that it was last sent to
	place     orderPlace // of a request that must stay in order
	refreshed bool       // it has already waited for a catalog refresh

	mu     sync.Mutex
	over   bool   // endWait was called
	giveUp func() // ends the wait at the target
}

// send sends a request to the leader of its partition. Calling giveUp ends the wait of a parked request.
func (r *Router) send(p id.Partition, q forwarded) (giveUp func()) {
	w := &routedRequest{router: r, partition: p}
	w.send(q)
	return w.endWait
}

// send sends the request to its next target. From then on another goroutine may use w, so only fields under its lock may be touched.
func (w *routedRequest) send(q forwarded) {
	r := w.router
	target, a := r.target(w.partition)
	if needsLiveTopic(q) && r.knowsDeleted(w.partition.Topic, target) {
		target = 0
	}
	ordered := inOrder(q)
	_, wantsSnapshot := q.(*stateRequest)
	if w.guard != nil && target != 0 {
		if err := w.guard(target); err != nil {
			w.place.end()
			q.reject(err)
			return
		}
	}
	switch {
	case target == 0 || wantsSnapshot && target == r.shared.node:
		w.noTarget(q, ordered)
		return
	case ordered && !w.place.begin(&r.shared.leaders.route(w.partition).order, target):
		q.reject(fmt.Errorf("%v: the leader has changed or was only just discovered; to keep requests in order, "+
			"earlier requests must finish first: %w",
			w.partition, partitions.ErrNotReady))
		return
	}
	w.target = target
	q.attach(w)
	if target == r.shared.node {
		n := a.next()
		q.renumber(n)
		w.submitCancelable(func() { _ = a.queue.pushAlways(giveUp{of: n}) }, func() { a.submit(q) })
		return
	}
	q = forPeer(q)
	p := r.shared.peers.to(target)
	f, err := p.prepare(w.partition, q)
	if err != nil {
		q.reject(err)
		return
	}
	w.submitCancelable(func() { p.postAlways(forwardCancel{f}) }, func() { p.submit(f) })
}

// noTarget handles a request for which no broker is known. If the partition is unknown here, it
// refreshes the catalog and tries once more.
func (w *routedRequest) noTarget(q forwarded, ordered bool) {
	partition := w.partition
	w.place.end()
	why := w.router.whyNoTarget(partition)
	if w.refreshed || !errors.Is(why, partitions.ErrUnknownTopic) {
		q.reject(why)
		return
	}
	w.refreshed = true
	if ordered {
		w.place.hold(&w.router.shared.leaders.route(partition).order)
	}
	w.router.Refresh(func(err error) {
		if err == nil {
			w.send(q)
			return
		}
		w.place.end()
		q.reject(fmt.Errorf("%v is unknown to this broker: %w", partition, err))
	})
}

// submitCancelable calls submit, which sends the request, and stores giveUp, which ends its wait at
// the target.
func (w *routedRequest) submitCancelable(giveUp, submit func()) {
	w.mu.Lock()
	w.giveUp = giveUp
	w.mu.Unlock()
	submit()
	w.mu.Lock()
	over := w.over
	w.mu.Unlock()
	if over {
		giveUp() // endWait may have run before the request arrived, and had no effect
	}
}

func (w *routedRequest) endWait() {
	w.mu.Lock()
	giveUp := w.giveUp
	again := w.over
	w.over = true
	w.mu.Unlock()
	if giveUp != nil && !again {
		giveUp()
	}
}

// waitEnded reports whether endWait was called.
func (w *routedRequest) waitEnded() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.over
}

// redirected is called before a request completes with err. It returns true if the request was sent to another broker instead.
func (w *routedRequest) redirected(q forwarded, err error) bool {
	if w == nil {
		return false
	}
	w.place.end()
	var other *partitions.NotLeaderError
	if w.redirects == maxRedirects || !errors.As(err, &other) || errors.Is(err, partitions.ErrOutcomeUnknown) {
		return false
	}
	w.router.shared.leaders.learn(w.partition, other.Term, other.Leader)
	if target, _ := w.router.target(w.partition); target == w.target || target == 0 {
		return false
	}
	w.redirects++
	q.attach(nil) // an error from here on is final
	w.send(q)
	return true
}

// target returns the broker to send a partition's request to: its leader if known, else one that
// should know the leader, else 0. The address is set if it is this broker.
func (r *Router) target(p id.Partition) (id.Node, *address) {
	self, a := r.shared.node, r.find(p)
	leader, _ := r.shared.leaders.leader(p)
	switch {
	case a.leading():
		return self, a
	case leader != 0 && leader != self && r.shared.seams.Peers != nil:
		return leader, nil
	case a != nil:
		return self, a
	case r.shared.seams.Peers == nil:
		return 0, nil
	}
	return r.probableHolder(p), nil
}

// probableHolder returns the first live broker that the catalog assigns the partition to. For the
// catalog's own partition it falls back to a broker that advertises a replica, and then to any live
// one. A broker behind a broken link is the last choice.
func (r *Router) probableHolder(p id.Partition) id.Node {
	members, cutOff := r.members.View(), id.Node(0)
	if t := r.Catalog().StoredTopic(p.Topic); t != nil && p.Number >= 0 && int(p.Number) < len(t.Partitions) {
		for _, placed := range t.Partitions[p.Number].Replicas {
			if r.shared.cutOff(placed.Node) {
				cutOff = placed.Node
			} else if m, found := members.Member(placed.Node); found && m.Alive && m.Node != r.shared.node {
				return m.Node
			}
		}
	}
	if p != catalog.Partition() {
		return cutOff
	}
	any := id.Node(0)
	for _, m := range members.Members() {
		switch {
		case !m.Alive || m.Node == r.shared.node || r.shared.cutOff(m.Node):
		case m.Catalog:
			return m.Node
		case any == 0:
			any = m.Node
		}
	}
	return any
}

// whyNoTarget returns the error for a request without a target.
func (r *Router) whyNoTarget(p id.Partition) error {
	if r.Catalog().Cluster == 0 {
		return fmt.Errorf("%v: the catalog is not loaded yet: %w", p, partitions.ErrNotReady)
	}
	if t := r.Catalog().Topics.At(p.Topic); p != catalog.Partition() && (t == nil || p.Number < 0 || int(p.Number) >= len(t.Partitions)) {
		return unknown(p)
	}
	return fmt.Errorf("%v: none of the partition's brokers is known to be up: %w", p, partitions.ErrNotReady)
}
