package kafka

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// redirector decides whether a broker that does not lead forwards a request, or rejects it as Kafka
// does. A client that can reach the leader switches to it at its next metadata refresh, and its new
// requests would overtake those that are still being forwarded. So requests whose order matters are
// forwarded only to brokers that this client's Metadata does not list.
//
// Its methods may be called on any goroutine, except that admit belongs to the one that executes
// requests.
type redirector struct {
	broker  exchange.Broker
	numbers Numbers
	self    id.Node        // 0 if the broker forwards nothing
	guard   exchange.Guard // check, as a value: creating one for each batch would allocate
	peers   atomic.Pointer[advertisedPeers]

	// rejectedAt holds the monotonic time at which admit last rejected a batch that needs a fence.
	rejectedAt map[id.Partition]time.Duration
}

// advertisedPeers are the brokers that a listener lists while they are alive, in one catalog state.
type advertisedPeers struct {
	state *catalog.State
	nodes map[id.Node]bool
}

func newRedirector(b exchange.Broker, numbers Numbers) *redirector {
	r := &redirector{broker: b, numbers: numbers}
	r.self, r.guard = b.Self(), r.check
	return r
}

// check returns exchange.ErrRedirect if the client can send its request to target itself.
func (r *redirector) check(target id.Node) error {
	if r.self == 0 || target == 0 || target == r.self || !r.advertised(target) {
		return nil
	}
	view := r.numbers.Look(r.broker)
	if view.numbers == nil || !view.listed(target) && !slices.Contains(view.delayed, target) {
		return nil
	}
	return exchange.ErrRedirect
}

// advertised reports whether the catalog lets this listener list a broker. It avoids building a
// View of the whole cluster for each batch that is forwarded in single-address mode.
func (r *redirector) advertised(node id.Node) bool {
	a, ok := r.numbers.(Advertised)
	if !ok {
		return true
	}
	state, peers := r.broker.Catalog(), r.peers.Load()
	if peers == nil || peers.state != state {
		peers = &advertisedPeers{state: state, nodes: map[id.Node]bool{}}
		own := a.endpoint(state, r.self)
		for _, e := range state.KafkaEndpoints(a.Listener) {
			peers.nodes[e.Node] = own.Lists(e)
		}
		r.peers.Store(peers)
	}
	return peers.nodes[node]
}

// overtakeWindow is how long after a rejection the client may still be unaware of it.
const overtakeWindow = 10 * time.Second

// errWouldOvertake ends a connection on which a batch could overtake one that was rejected.
var errWouldOvertake = fmt.Errorf("an earlier batch on this connection was refused: %w", partitions.ErrNotLeader)

// admit decides whether a batch may be queued. It returns exchange.ErrRedirect if the client must
// send it to another broker. If the leader has changed again just after such a rejection, the batch
// may have been sent behind the rejected one, and the error is errWouldOvertake.
func (r *redirector) admit(p id.Partition, h batch.Header, now time.Duration) error {
	leader, _ := r.broker.Leader(p)
	if err := r.check(leader); err != nil {
		if needsFence(h) {
			if r.rejectedAt == nil {
				r.rejectedAt = map[id.Partition]time.Duration{}
			}
			r.rejectedAt[p] = now
		}
		return err
	}
	if at, ok := r.rejectedAt[p]; ok {
		retry := h.Idempotent() && h.FirstSequence == 0
		if !retry && now-at < overtakeWindow {
			return errWouldOvertake
		}
		delete(r.rejectedAt, p)
	}
	return nil
}

// fencingBroker returns the broker for a request that fences an earlier producer or member. If such
// a request were forwarded late, it would fence the successor that its own client has started.
func (s *Session) fencingBroker() exchange.Broker {
	connected := exchange.WhileConnected(&s.closed, s.cfg.Disconnected)
	return exchange.WithGuard(s.cfg.Broker, func(target id.Node) error {
		if err := connected(target); err != nil {
			return err
		}
		return s.redirector.check(target)
	})
}

// groupBroker returns the broker for a request to a group's coordinator.
func (s *Session) groupBroker(q groups.Request) exchange.Broker {
	fences, periodic := false, false
	switch q := q.(type) {
	case *groups.ClassicJoin: // a static member replaces the one with its instance ID
		fences = q.Instance != "" && q.Member == ""
	case *groups.Beat: // a join restarts the member with that ID
		fences, periodic = q.Epoch == 0, q.Epoch > 0
	case *groups.ShareBeat:
		fences, periodic = q.Epoch == 0, q.Epoch > 0
	case *groups.StreamsBeat:
		fences, periodic = q.Epoch == 0, q.Epoch > 0
	case *groups.ClassicBeat:
		periodic = true
	}
	if fences {
		return s.fencingBroker()
	}
	if periodic {
		return s.sheddingBroker()
	}
	return s.cfg.Broker
}

// sheddingBroker returns the broker for a request that clients send to their coordinator regularly.
// They keep a coordinator until it fails, so a demoted broker would otherwise forward for them forever.
func (s *Session) sheddingBroker() exchange.Broker {
	self := s.cfg.Broker.Catalog().Nodes[s.redirector.self]
	if self != nil && self.Demotion.Cause != partitions.NotDemoted {
		return exchange.WithGuard(s.cfg.Broker, s.redirector.guard)
	}
	return s.cfg.Broker
}
