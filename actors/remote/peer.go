package remote

import (
	"fmt"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions/id"
)

const (
	// connectTime is how long a connection may take, from dialing to the end of the handshake.
	connectTime = 5 * time.Second
	// The pause after a link broke or did not come about doubles from retryLeast to retryMost, and begins anew after a link
	// that held for longer than that.
	retryLeast = 50 * time.Millisecond
	retryMost  = 2 * time.Second
)

// peer is a node that frames are sent to, over one dialedLink after the other.
type peer struct {
	link *Link
	node id.Node

	mu       sync.Mutex
	dialed   *dialedLink // nil: none yet, or the last one ended
	failures int         // in a row
	retry    time.Time
}

// send hands over a frame, and begins a link where there is none.
func (p *peer) send(frame queuedFrame) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dialed == nil && !p.begin() {
		return false
	}
	d := p.dialed
	n := charge(frame.size)
	if d.bytes+n > p.link.options.PeerBytes {
		return false
	}
	d.waiting = append(d.waiting, frame)
	d.bytes += n
	p.link.system.Root.Send(d.target, placeholder)
	return true
}

// begin makes a dialedLink, which dials as soon as it gets its first frame. The lock is held.
func (p *peer) begin() bool {
	if p.link.now().Before(p.retry) {
		return false
	}
	address, known := p.link.options.Address(p.node)
	if !known {
		return false
	}
	d := &dialedLink{to: p, key: fmt.Sprintf("%v-%d", p.node, p.link.numbers.Add(1)), address: address}
	d.target = actor.NewPID(d.key, receiverName)
	p.link.dialed.Store(d.key, d)
	p.dialed = d
	return true
}

// renew begins the link to a node anew that has come in by itself, in this life: what led to an earlier life of it, or to another
// address than it has, ends, and the pause that its silence has earned is over.
func (p *peer) renew(life Identity) {
	address, known := p.link.options.Address(p.node)
	p.mu.Lock()
	d := p.dialed
	stays := d != nil && (!known || d.address == address) && (d.met == Identity{} || d.met.Incarnation >= life.Incarnation)
	p.mu.Unlock()
	if d != nil && !stays {
		d.end(errReplaced)
	}
	p.mu.Lock()
	p.retry = time.Time{}
	p.mu.Unlock()
}
