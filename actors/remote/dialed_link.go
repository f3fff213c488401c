package remote

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// dialedLink is one connection attempt to a node, and the link that results. No two attempts share any
// state, so whatever the goroutines of an ended one still do affects no other.
type dialedLink struct {
	to      *peer
	address string                  // host:port that is dialed
	cancel  context.CancelCauseFunc // closes the connection
	wake    chan struct{}           // makes the writer look at waiting and owed; closed when the link ends

	// The peer's lock guards the fields below.
	//
	// Invariants: waiting holds the unsent frames, in order. bytes is their total charge plus taken, and at
	// most PeerBytes. An ended dialedLink holds nothing.
	waiting  []queuedFrame
	bytes    int
	taken    int         // the charge of the frames that the writer has taken from waiting
	owed     bool        // a keepalive is due
	identity Identity    // the peer that responded; zero until then
	conn     *secureConn // nil until then
	upSince  time.Time   // zero: not yet
	ended    bool
}

// up records that the peer has responded.
func (d *dialedLink) up() {
	p, l := d.to, d.to.link
	p.mu.Lock()
	defer p.mu.Unlock()
	if !d.ended {
		d.upSince, p.dialFailed = l.now(), false
		p.report(true)
		l.peerLog.linked(d.name())
	}
}

// name describes the peer for the log.
func (d *dialedLink) name() string {
	name := fmt.Sprintf("node %v at %s", d.to.node, d.address)
	if d.to.isBulk() {
		name += " (bulk connection)"
	}
	return name
}

// end drops the queued frames. After a backoff, the next frame starts a new attempt. Only the first
// call has an effect.
func (d *dialedLink) end(err error) {
	p, l := d.to, d.to.link
	p.mu.Lock()
	if d.ended {
		p.mu.Unlock()
		return
	}
	d.ended = true
	d.waiting, d.bytes, d.taken = nil, 0, 0
	d.cancel(err)
	close(d.wake)
	now, wasUp := l.now(), !d.upSince.IsZero()
	if wasUp && now.Sub(d.upSince) > stableLink {
		p.failures = 0
	}
	p.retry = now.Add(min(minBackoff<<min(p.failures, 10), maxBackoff))
	p.failures++
	p.dialed, p.dialFailed = nil, !wasUp
	p.report(false)
	p.mu.Unlock()

	l.reportRefusal(p.node, err)
	switch left := errors.Is(err, errBroken) && l.options.Left(p.node); {
	case p.isBulk() && wasUp: // the main connection reports a peer that has gone
	case !left:
		l.peerLog.warn("cannot connect to peer", d.name(), err)
	case wasUp:
		l.peerLog.left(d.name())
	}
}
