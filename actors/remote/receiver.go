package remote

import (
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"troupe/partitions/id"
)

// receiver is the only actor that links can reach. It calls Reachable, and decides which frames are
// delivered. Their streams call Receive outside the actor, so that parsing is not limited to one core.
//
// Invariants: only the frames of each node's newest stream of each kind are delivered. A stream
// arrives before its frames and departs after them. Any other message waits for the deliveries of
// all earlier frames.
type receiver struct {
	link    *Link
	streams map[string]*inbound // by name
	newest  map[id.Node]*inbound
	bulk    map[id.Node]*inbound // the newest bulk streams
	up      map[id.Node]bool     // as last passed to Reachable
	closed  map[id.Node]bool     // its port has refused a connection, and it has not connected since
	ended   chan struct{}        // closed when it has stopped

	turns      map[id.Node]*sync.Mutex // held during Receive; all share node 0's without ConcurrentPeers
	accepted   delivery                // of the current frame, until the mailbox takes it
	deliveries sync.WaitGroup          // those that are accepted and have not ended
}

// delivery is a pending call of Receive. The zero value is a discarded frame.
type delivery struct {
	from  id.Node
	frame []byte
	turn  *sync.Mutex
}

// Messages from the streams to the receiver.
type (
	arrived  struct{ in *inbound }
	departed struct{ in *inbound }
	reached  struct {
		node id.Node
		up   bool
	}
)

func (r *receiver) Receive(c actor.Context) {
	if m, ok := c.Message().(*wrapperspb.BytesValue); ok {
		r.accepted = r.accept(c.Sender(), m.Value)
		return
	}
	r.deliveries.Wait()
	switch m := c.Message().(type) {
	case arrived:
		r.arrive(m.in)
	case departed:
		delete(r.streams, m.in.name.Id)
		if r.bulk[m.in.peer.Node] == m.in {
			delete(r.bulk, m.in.peer.Node)
		}
		if r.newest[m.in.peer.Node] == m.in {
			delete(r.newest, m.in.peer.Node)
			r.lost(m.in.peer.Node)
			r.reportCrash(m.in.peer.Node)
		}
	case reached:
		r.up[m.node] = m.up
		r.safely(func() { r.link.options.Reachable(m.node, m.up) })
		if m.up {
			delete(r.closed, m.node)
		}
	case portClosed:
		r.closed[m.node] = true
		r.reportCrash(m.node)
	case *actor.Stopped:
		close(r.ended)
	}
}

// arrive replaces a node's stream. An older instance of the node may have finished its handshake
// first and still arrive last.
func (r *receiver) arrive(in *inbound) {
	r.streams[in.name.Id] = in
	delete(r.closed, in.peer.Node)
	if in.bulk {
		r.arriveBulk(in)
		return
	}
	if bulk := r.bulk[in.peer.Node]; bulk != nil && bulk.peer.Incarnation < in.peer.Incarnation {
		r.endBulk(in.peer.Node)
	}
	other := r.newest[in.peer.Node]
	switch {
	case other == nil:
		r.newest[in.peer.Node] = in
	case other.peer.Incarnation > in.peer.Incarnation:
		in.abort()
	default:
		other.abort()
		r.newest[in.peer.Node] = in
		r.lost(in.peer.Node)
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

// accept returns a frame's delivery, unless a newer stream from its node has arrived.
func (r *receiver) accept(name *actor.PID, value []byte) delivery {
	in := r.streams[name.GetId()]
	if in == nil {
		return delivery{}
	}
	from, frame := in.peer.Node, in.frame(value)
	if current := r.newest[from] == in || r.bulk[from] == in && len(frame) > 0; !current {
		return delivery{}
	}
	var key id.Node
	if r.link.options.ConcurrentPeers {
		key = from
	}
	if r.turns[key] == nil {
		r.turns[key] = new(sync.Mutex)
	}
	r.deliveries.Add(1)
	return delivery{from: from, frame: frame, turn: r.turns[key]}
}

// deliver passes an accepted frame to Receive. It runs outside the actor.
func (r *receiver) deliver(d delivery) {
	if d.turn == nil {
		return
	}
	defer r.deliveries.Done()
	d.turn.Lock()
	defer d.turn.Unlock()
	r.safely(func() { r.link.options.Receive(d.from, d.frame) })
}

// safely runs a callback and recovers from a panic, which must not cost other peers' frames. The
// library would silently restart this actor, and stop it after several panics.
func (r *receiver) safely(call func()) {
	defer func() {
		if p := recover(); p != nil {
			r.link.log.Error("panic while handling a peer message",
				"panic", p, "next", "report this as a bug and include the log")
		}
	}()
	call()
}
